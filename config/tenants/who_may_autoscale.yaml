# A user who writes a MetricAutoscaler makes the operator scale its target. This policy requires that the user may patch
# or update that target, or its scale subresource. Pausing or deleting an autoscaler needs no such permission, and
# neither does a write to its status, labels, owners or finalizers.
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
  # The operator's annotations act on members, or lift a check.
  - name: what-the-operator-is-to-do-is-new
    expression: >-
      oldObject == null || [object, oldObject].exists(o,
      o.spec.exists(field, object.spec[?field] != oldObject.spec[?field] && !(field == 'mode' && object.spec.mode == 'Paused'))
      || o.metadata.?annotations.orValue({}).exists(key,
      key.startsWith('metricautoscaler.dev/') && key != 'metricautoscaler.dev/paused-until'
      && object.metadata.?annotations[?key] != oldObject.metadata.?annotations[?key]))
  variables:
  - name: target
    expression: object.spec.scaleTargetRef
  - name: group
    expression: "variables.target.apiVersion.contains('/') ? variables.target.apiVersion.split('/')[0] : ''"
  - name: kind
    expression: variables.target.kind.lowerAscii()
  # A policy cannot look up the target's plural, so it tries the usual forms: gateways; emqxes or proxies; redis. For
  # another plural, such as mice, grant the resource that the message names. RBAC does not require that it exists.
  - name: plurals
    expression: >-
      [variables.kind + 's',
      variables.kind.endsWith('y') ? variables.kind.substring(0, size(variables.kind) - 1) + 'ies' : variables.kind + 'es',
      variables.kind]
  - name: likeliestPlural
    expression: "variables.plurals[variables.kind.matches('(s|x|z|ch|sh|[^aeiou]y)$') ? 1 : 0]"
  # The cost limit of an expression allows only two checks. A variable is evaluated only when it is needed.
  - name: mayScaleWithS
    expression: >-
      ['patch', 'update'].exists(verb, authorizer.group(variables.group).resource(variables.plurals[0])
      .subresource('scale').namespace(request.namespace).name(variables.target.name).check(verb).allowed())
  - name: mayEditWithS
    expression: >-
      ['patch', 'update'].exists(verb, authorizer.group(variables.group).resource(variables.plurals[0])
      .namespace(request.namespace).name(variables.target.name).check(verb).allowed())
  - name: mayScaleWithEs
    expression: >-
      ['patch', 'update'].exists(verb, authorizer.group(variables.group).resource(variables.plurals[1])
      .subresource('scale').namespace(request.namespace).name(variables.target.name).check(verb).allowed())
  - name: mayEditWithEs
    expression: >-
      ['patch', 'update'].exists(verb, authorizer.group(variables.group).resource(variables.plurals[1])
      .namespace(request.namespace).name(variables.target.name).check(verb).allowed())
  - name: mayScaleUnchanged
    expression: >-
      ['patch', 'update'].exists(verb, authorizer.group(variables.group).resource(variables.plurals[2])
      .subresource('scale').namespace(request.namespace).name(variables.target.name).check(verb).allowed())
  - name: mayEditUnchanged
    expression: >-
      ['patch', 'update'].exists(verb, authorizer.group(variables.group).resource(variables.plurals[2])
      .namespace(request.namespace).name(variables.target.name).check(verb).allowed())
  validations:
  - expression: >-
      variables.mayScaleWithS || variables.mayEditWithS || variables.mayScaleWithEs || variables.mayEditWithEs
      || variables.mayScaleUnchanged || variables.mayEditUnchanged
    reason: Forbidden
    messageExpression: >-
      'to autoscale ' + variables.target.kind + ' ' + variables.target.name + ' you must be allowed to scale it. '
      + 'Ask for a role that may patch ' + variables.likeliestPlural + '/scale in the API group "' + variables.group + '"'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: who-may-autoscale.metricautoscaler.dev
spec:
  policyName: who-may-autoscale.metricautoscaler.dev
  validationActions: [Deny]
