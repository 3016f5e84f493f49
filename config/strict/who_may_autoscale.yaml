# A user who writes a MetricAutoscaler makes the operator scale its target. This policy requires that the user may patch
# that target's scale subresource. The same applies to the annotations that act on members. Writes to the status,
# labels, owners and finalizers are not affected.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: who-may-autoscale.metricautoscaler.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [metricautoscaler.dev]
      apiVersions: ["*"]
      resources: [metricautoscalers]
      operations: [CREATE, UPDATE]
  matchConditions:
  - name: what-the-operator-is-to-do-is-new
    expression: >-
      oldObject == null || object.spec != oldObject.spec
      || ['abort', 'retry', 'forget', 'allow-lowering-to'].exists(name,
      object.metadata.?annotations[?('metricautoscaler.dev/' + name)].orValue('')
      != oldObject.metadata.?annotations[?('metricautoscaler.dev/' + name)].orValue(''))
  variables:
  - name: target
    expression: object.spec.scaleTargetRef
  - name: group
    expression: "variables.target.apiVersion.contains('/') ? variables.target.apiVersion.split('/')[0] : ''"
  # The object does not contain the target's plural, so it is guessed as Kubernetes does (UnsafeGuessKindToResource in
  # apimachinery/pkg/api/meta/restmapper.go). For a kind with an irregular plural, add a line here. Otherwise only users
  # who may patch every scale subresource of its group can autoscale it.
  - name: kind
    expression: variables.target.kind.lowerAscii()
  - name: resource
    expression: >-
      variables.kind.endsWith('s') ? variables.kind + 'es'
      : variables.kind.endsWith('y') ? variables.kind.substring(0, variables.kind.size() - 1) + 'ies'
      : variables.kind + 's'
  validations:
  - expression: >-
      authorizer.group(variables.group).resource(variables.resource).subresource('scale')
      .namespace(request.namespace).name(variables.target.name).check('patch').allowed()
    reason: Forbidden
    messageExpression: >-
      'to autoscale ' + variables.target.kind + ' ' + variables.target.name + ' you must be allowed to scale it: patch '
      + variables.resource + '/scale in the API group "' + variables.group + '"'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: who-may-autoscale.metricautoscaler.dev
spec:
  policyName: who-may-autoscale.metricautoscaler.dev
  validationActions: [Deny]
