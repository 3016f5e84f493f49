# RBAC cannot restrict fields: the permission to set a finalizer (config/rbac/membership_role.yaml) covers the whole
# MetricAutoscaler except its status. This policy restricts the operator's token to its own finalizer.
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
  validations:
  - expression: >-
      request.operation == 'UPDATE'
      && object.spec == oldObject.spec
      && object.metadata.?labels == oldObject.metadata.?labels
      && object.metadata.?annotations == oldObject.metadata.?annotations
      && object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
      && object.metadata.?finalizers.orValue([]).filter(name, name != 'metricautoscaler.dev/operation')
      == oldObject.metadata.?finalizers.orValue([]).filter(name, name != 'metricautoscaler.dev/operation')
    reason: Forbidden
    message: the operator may change only its own finalizer and the status of a MetricAutoscaler
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: what-the-operator-writes.metricautoscaler.dev
spec:
  policyName: what-the-operator-writes.metricautoscaler.dev
  validationActions: [Deny]
