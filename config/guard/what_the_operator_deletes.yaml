# RBAC cannot name the claims of one StatefulSet: the permission to delete those of a member that has left
# (config/rbac/membership_role.yaml) covers all claims of the namespace. This policy restricts the operator's token to
# what a leave needs.
#
# It does not compare the ordinal with the StatefulSet's replicas. After a reinstallation, the API server would judge by
# outdated StatefulSets until it restarts (kubernetes/kubernetes issue 130887), and deny ordinary leaves.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: what-the-operator-deletes.metricautoscaler.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [persistentvolumeclaims]
      operations: [DELETE]
  matchConditions:
  # By name alone, as in what_the_operator_writes.yaml.
  - name: by-the-operator
    expression: >-
      request.userInfo.username.startsWith('system:serviceaccount:')
      && request.userInfo.username.endsWith(':metric-autoscaler')
  validations:
  # The name is TEMPLATE-STATEFULSET-ORDINAL. The first member never leaves.
  - expression: oldObject.metadata.name.matches('^.+-.+-[1-9][0-9]*$')
    reason: Forbidden
    message: the operator may delete only the claim of a StatefulSet's pod, and never that of ordinal 0
  - expression: request.options.?preconditions.?uid.orValue('') == oldObject.metadata.uid
    reason: Forbidden
    message: the operator may delete a claim only by its UID
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: what-the-operator-deletes.metricautoscaler.dev
spec:
  policyName: what-the-operator-deletes.metricautoscaler.dev
  validationActions: [Deny]
