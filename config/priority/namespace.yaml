# An overlay with another `namespace` moves the subject of the FlowSchema too.
namespace:
- {kind: FlowSchema, path: spec/rules/subjects/serviceAccount/namespace}
