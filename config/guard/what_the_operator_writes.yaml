# RBAC cannot restrict fields: the permission to set a finalizer or a label covers the whole MetricAutoscaler except its
# status. This policy restricts the operator's token to its own finalizer and label. The cluster-wide role is in this
# file, so that it is never installed without the policy.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: what-the-operator-writes.metricautoscaler.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [metricautoscaler.dev]
      apiVersions: ["*"]
      resources: [metricautoscalers]
      operations: [CREATE, UPDATE, DELETE]
  matchConditions:
  # By name alone. A check of a permission, as in who_may_lower.yaml, would lift this policy wherever the operator lacks
  # that permission.
  - name: by-the-operator
    expression: >-
      request.userInfo.username.startsWith('system:serviceaccount:')
      && request.userInfo.username.endsWith(':metric-autoscaler')
  variables:
  - name: label
    expression: "'metricautoscaler.dev/no-members'"
  - name: before
    expression: "oldObject == null ? {} : oldObject.metadata.?labels.orValue({})"
  - name: after
    expression: "object == null ? {} : object.metadata.?labels.orValue({})"
  validations:
  - expression: >-
      request.operation == 'UPDATE'
      && object.spec == oldObject.spec
      && variables.before.all(key, key in variables.after && variables.after[key] == variables.before[key])
      && variables.after.all(key, key in variables.before
      || key == variables.label && object.spec.scaleTargetRef.kind != 'StatefulSet')
      && object.metadata.?annotations == oldObject.metadata.?annotations
      && object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
      && object.metadata.?finalizers.orValue([]).filter(name, name != 'metricautoscaler.dev/operation')
      == oldObject.metadata.?finalizers.orValue([]).filter(name, name != 'metricautoscaler.dev/operation')
    reason: Forbidden
    message: the operator may change only its own finalizer, its own label and the status of a MetricAutoscaler
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: what-the-operator-writes.metricautoscaler.dev
spec:
  policyName: what-the-operator-writes.metricautoscaler.dev
  validationActions: [Deny]
---
# Aggregated into the role of an operator for the whole cluster. A namespaced operator does not get it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-metadata
  labels:
    metricautoscaler.dev/aggregate-to-operator: "true"
rules:
# To remove the finalizer in a namespace that is being deleted, which loses its RoleBindings first, and to set the label
# by which who_may_lower.yaml skips an autoscaler.
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers]
  verbs: [patch]
