# Lowering the replicas of a clustered StatefulSet manually, or with a GitOps tool, removes members without a drain.
# With this policy, only the operator may lower the replicas of a StatefulSet that a MetricAutoscaler with
# `spec.membership` targets, unless its mode is DryRun. It covers the object and its scale subresource. Raising the
# replicas is not restricted.
#
# To allow a manual scale-down to exactly 3 replicas, run `kubectl annotate mas NAME
# metricautoscaler.dev/allow-lowering-to=3`. The audit log records it. The exception lasts until you remove the
# annotation.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: who-may-lower.metricautoscaler.dev
spec:
  # With Fail, the API server would deny every update of every StatefulSet while the CRD is missing. So no expression
  # below may fail for a valid object.
  failurePolicy: Ignore
  paramKind: {apiVersion: metricautoscaler.dev/v1beta1, kind: MetricAutoscaler}
  matchConstraints:
    resourceRules:
    - apiGroups: [apps]
      apiVersions: ["*"]
      resources: [statefulsets, statefulsets/scale]
      operations: [UPDATE]
  matchConditions:
  # A Scale object omits a replica count of 0. Another first ordinal removes pods too. Do not rename a condition: when
  # Helm takes over a policy that kubectl has applied, the old one would stay.
  - name: fewer-replicas
    expression: >-
      oldObject.spec.?replicas.orValue(0) > object.spec.?replicas.orValue(0)
      || oldObject.spec.?ordinals.?start.orValue(0) != object.spec.?ordinals.?start.orValue(0)
  # The operator is a service account of this name, in any namespace (see config/namespaced), that may also write the
  # status of autoscalers. The name alone is not enough, because any user could create such an account.
  - name: not-by-the-operator
    expression: >-
      !(request.userInfo.username.startsWith('system:serviceaccount:')
      && request.userInfo.username.endsWith(':metric-autoscaler')
      && authorizer.group('metricautoscaler.dev').resource('metricautoscalers').subresource('status')
      .namespace(request.namespace).check('patch').allowed())
  variables:
  # The status shows a dry run that the operator's --max-mode imposes.
  - name: isDryRun
    expression: >-
      params.spec.?mode.orValue('') == 'DryRun'
      || (params.?status.?effectiveMode.orValue('') == 'DryRun'
      && params.status.?observedGeneration.orValue(0) == params.metadata.generation)
  # The number of present ordinals that stay. With the same first ordinal, it is the new replica count.
  - name: staying
    expression: >-
      [0, [object, oldObject].map(o, int(o.spec.?ordinals.?start.orValue(0)) + int(o.spec.?replicas.orValue(0))).min()
      - [object, oldObject].map(o, int(o.spec.?ordinals.?start.orValue(0))).max()].max()
  # The CRD allows membership only for a StatefulSet. It can be null, which has() takes for a value.
  - name: isGuarded
    expression: >-
      params.spec.?membership.orValue(null) != null && params.spec.scaleTargetRef.name == request.name
      && !variables.isDryRun && variables.staying < oldObject.spec.?replicas.orValue(0)
  - name: allowed
    expression: >-
      has(params.metadata.annotations)
      ? params.metadata.annotations[?'metricautoscaler.dev/allow-lowering-to'].orValue('') : ''
  - name: wanted
    expression: string(variables.staying)
  validations:
  - expression: "!variables.isGuarded || variables.allowed == variables.wanted"
    reason: Forbidden
    messageExpression: >-
      'the members of StatefulSet ' + request.name + ' are drained one at a time by MetricAutoscaler ' + params.metadata.name
      + ': lower its minReplicas or maxReplicas instead. To remove members undrained, annotate it with '
      + 'metricautoscaler.dev/allow-lowering-to=' + variables.wanted + ' first'
  auditAnnotations:
  - key: lowered-undrained
    valueExpression: >-
      variables.isGuarded && variables.allowed == variables.wanted
      ? request.userInfo.username + ' lowers StatefulSet ' + request.name + ' to ' + variables.wanted
      + ', which MetricAutoscaler ' + params.metadata.name + ' allows by annotation'
      : ''
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: who-may-lower.metricautoscaler.dev
spec:
  policyName: who-may-lower.metricautoscaler.dev
  validationActions: [Deny]
  # Every MetricAutoscaler of the StatefulSet's own namespace.
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
