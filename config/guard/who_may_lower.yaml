# Lowering the replicas of a clustered StatefulSet manually, or with a GitOps tool, removes members without a drain.
# With this policy, only the operator may lower the replicas of a StatefulSet that a MetricAutoscaler with
# `spec.membership` targets, unless its mode is DryRun or it reports TargetManaged. It covers the object and its scale
# subresource. Raising the replicas is not restricted.
#
# To allow a manual scale-down to exactly 3 replicas, run `kubectl annotate mas NAME
# metricautoscaler.dev/allow-lowering-to=3`. The audit log records it. The exception expires with the next change of the
# StatefulSet's spec, or after an hour. Another value, such as 3/again, is a new exception.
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
  # The autoscaler leaves the replicas to the StatefulSet's owner. A paused one reports Paused instead.
  - name: isManaged
    expression: >-
      params.?status.?conditions.orValue([]).exists(condition, condition.reason == 'TargetManaged'
      && condition.?observedGeneration.orValue(0) == params.metadata.generation)
  # The number of present ordinals that stay. With the same first ordinal, it is the new replica count.
  - name: staying
    expression: >-
      [0, [object, oldObject].map(o, int(o.spec.?ordinals.?start.orValue(0)) + int(o.spec.?replicas.orValue(0))).min()
      - [object, oldObject].map(o, int(o.spec.?ordinals.?start.orValue(0))).max()].max()
  # The CRD allows membership only for a StatefulSet. It can be null, which has() takes for a value.
  - name: isGuarded
    expression: >-
      params.spec.?membership.orValue(null) != null && params.spec.scaleTargetRef.name == request.name
      && !variables.isDryRun && !variables.isManaged && variables.staying < oldObject.spec.?replicas.orValue(0)
  - name: allowed
    expression: >-
      has(params.metadata.annotations)
      ? params.metadata.annotations[?'metricautoscaler.dev/allow-lowering-to'].orValue('') : ''
  - name: wanted
    expression: string(variables.staying)
  # A policy has neither a memory nor a clock, so the operator tracks the exception. A value that it has not recorded yet
  # is new. A Scale object has no generation.
  - name: recorded
    expression: params.?status.?loweringException.orValue({})
  - name: hasExpired
    expression: >-
      has(variables.recorded.value) && variables.recorded.value == variables.allowed
      && (has(variables.recorded.expired) && variables.recorded.expired
      || has(variables.recorded.targetGeneration) && has(oldObject.metadata.generation)
      && variables.recorded.targetGeneration != oldObject.metadata.generation)
  # The operator records no longer value.
  - name: isAllowed
    expression: >-
      size(variables.allowed) <= 63 && variables.allowed.split('/')[0] == variables.wanted && !variables.hasExpired
  - name: firstOrdinal
    expression: oldObject.spec.?ordinals.?start.orValue(0)
  validations:
  - expression: "!variables.isGuarded || variables.isAllowed"
    reason: Forbidden
    messageExpression: >-
      'this would remove members of StatefulSet ' + request.name + ' without a drain. To deploy and keep them, apply '
      + 'replicas: ' + string(oldObject.spec.?replicas.orValue(0))
      + (variables.firstOrdinal == object.spec.?ordinals.?start.orValue(0)
      ? '' : ' and ordinals.start: ' + string(variables.firstOrdinal))
      + ' (docs/guide/gitops.md says how to remove replicas from a manifest). To scale down with a drain, lower '
      + 'minReplicas or maxReplicas of MetricAutoscaler ' + params.metadata.name + '. '
      + (variables.hasExpired ? 'Its exception allow-lowering-to=' + variables.allowed + ' has expired. ' : '')
      + 'To remove members undrained, which can lose their data, first run: kubectl annotate mas ' + params.metadata.name
      + ' -n ' + request.namespace + ' --overwrite metricautoscaler.dev/allow-lowering-to=' + variables.wanted
      + (has(variables.recorded.value) ? '/' + params.metadata.resourceVersion : '')
  auditAnnotations:
  - key: lowered-undrained
    valueExpression: >-
      variables.isGuarded && variables.isAllowed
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
  # The API server evaluates the policy once for each of these MetricAutoscalers in the StatefulSet's namespace. The
  # operator labels those that can never have members. A missing label costs only time.
  paramRef:
    selector:
      matchExpressions:
      - {key: metricautoscaler.dev/no-members, operator: DoesNotExist}
    parameterNotFoundAction: Allow
---
# A manifest that was copied from a labeled autoscaler must not hide its members from the policy above.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: members-stay-guarded.metricautoscaler.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [metricautoscaler.dev]
      apiVersions: ["*"]
      resources: [metricautoscalers]
      operations: [CREATE, UPDATE]
  validations:
  - expression: >-
      object.spec.?membership.orValue(null) == null
      || !('metricautoscaler.dev/no-members' in object.metadata.?labels.orValue({}))
    reason: Forbidden
    message: >-
      the label metricautoscaler.dev/no-members would let any writer remove members without a drain: remove it from an
      autoscaler with spec.membership
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: members-stay-guarded.metricautoscaler.dev
spec:
  policyName: members-stay-guarded.metricautoscaler.dev
  validationActions: [Deny]
