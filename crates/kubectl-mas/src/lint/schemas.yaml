# What the API server requires of object metadata, of HPAs and of ScaledObjects, written as CRD schemas.
# tests/apiserver/plugin/validation.rs compares the first two with a real API server. The third follows KEDA 2.20.

parts:
- &text {type: string}
- &name {type: string, minLength: 1}
- &count {type: integer, minimum: 0}
- &positive {type: integer, minimum: 1}
- &any {x-kubernetes-preserve-unknown-fields: true}
- &texts {type: object, additionalProperties: *text}
- &quantity
  x-kubernetes-validations:
  - rule: string(self).matches('^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$')
    message: must be a quantity, such as 100, 500m or 2Gi
- &amount
  x-kubernetes-validations:
  - rule: string(self).matches('^[+]?[0.]*[1-9][0-9]*[.]?[0-9]*([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$')
    message: must be a quantity above 0, such as 100, 500m or 2Gi
- &reference
  type: object
  required: [kind, name]
  properties:
    apiVersion: *text
    kind: *name
    name: {type: string, pattern: '^[^/%]+$'}
- &target
  type: object
  required: [type]
  properties:
    type: {enum: [Utilization, Value, AverageValue]}
    value: *amount
    averageValue: *amount
    averageUtilization: *positive
- &resourceTarget
  <<: *target
  oneOf: [{required: [averageUtilization]}, {required: [averageValue]}]
- &metric
  type: object
  required: [name]
  properties:
    name: {type: string, pattern: '^[^/%]+$'}
    selector:
      type: object
      properties:
        matchLabels: *texts
        matchExpressions:
          type: array
          items: {type: object, properties: {key: *text, operator: *text, values: {type: array, items: *text}}}
- &rules
  type: object
  properties:
    stabilizationWindowSeconds: {type: integer, minimum: 0, maximum: 3600}
    selectPolicy: {enum: [Max, Min, Disabled]}
    tolerance: *quantity
    policies:
      type: array
      minItems: 1
      items:
        type: object
        required: [type, value, periodSeconds]
        properties:
          type: {enum: [Pods, Percent]}
          value: *positive
          periodSeconds: {type: integer, minimum: 1, maximum: 1800}
- &behavior {type: object, properties: {scaleUp: *rules, scaleDown: *rules}}
- &bounds
  rule: self.minReplicas <= self.maxReplicas
  message: minReplicas must not be larger than maxReplicas
  fieldPath: .minReplicas
- &workload
  <<: *reference
  x-kubernetes-validations:
  - rule: has(self.apiVersion) && self.apiVersion.contains('/') || self.kind == 'ReplicationController'
    message: apiVersion must name the API group as well, such as apps/v1
    fieldPath: .apiVersion
- &keys
  rule: self.all(key, key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
  message: each key must have at most 63 letters, digits, '-', '_' and '.', after an optional DNS name and '/'

metadata:
  type: object
  anyOf: [{required: [name]}, {required: [generateName]}]
  properties:
    name:
      type: string
      maxLength: 253
      x-kubernetes-validations:
      - rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
        message: may contain only lower case letters, digits, '-' and '.', with a letter or digit first and last
    namespace: {type: string, maxLength: 63, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'}
    labels:
      type: object
      additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$'}
      x-kubernetes-validations: [*keys]
    annotations: *texts
    creationTimestamp: *any
    deletionGracePeriodSeconds: *any
    deletionTimestamp: *any
    finalizers: *any
    generateName: *text
    generation: *any
    managedFields: *any
    ownerReferences: *any
    resourceVersion: *any
    selfLink: *any
    uid: *any

# The schema of spec, by kind and API version. The first version of a kind is the one to recommend.
specs:
  HorizontalPodAutoscaler:
    autoscaling/v2:
      type: object
      required: [scaleTargetRef, maxReplicas]
      properties:
        scaleTargetRef: *workload
        minReplicas: {<<: *count, default: 1}
        maxReplicas: *positive
        behavior: *behavior
        metrics:
          type: array
          items:
            type: object
            required: [type]
            properties:
              type: {enum: [Resource, ContainerResource, Pods, Object, External]}
              resource: {type: object, required: [name, target], properties: {name: *name, target: *resourceTarget}}
              containerResource:
                type: object
                required: [name, container, target]
                properties: {name: *name, container: *name, target: *resourceTarget}
              pods:
                type: object
                required: [metric, target]
                properties: {metric: *metric, target: {<<: *target, required: [type, averageValue]}}
              object:
                type: object
                required: [describedObject, metric, target]
                properties:
                  describedObject: *reference
                  metric: *metric
                  target: {<<: *target, anyOf: [{required: [value]}, {required: [averageValue]}]}
              external:
                type: object
                required: [metric, target]
                properties:
                  metric: *metric
                  target: {<<: *target, oneOf: [{required: [value]}, {required: [averageValue]}]}
            x-kubernetes-validations:
            - rule: size(self) == 2 && self.exists(field, field.lowerAscii() == self.type.lowerAscii())
              message: a metric needs exactly the one field that its type names, such as resource for Resource
              fieldPath: .type
      x-kubernetes-validations:
      - *bounds
      - rule: self.minReplicas > 0 || has(self.metrics) && self.metrics.exists(m, has(m.external) || has(m.object))
        message: minReplicas 0 needs an Object or External metric, and the feature gate HPAScaleToZero
        fieldPath: .minReplicas
    autoscaling/v1:
      type: object
      required: [scaleTargetRef, maxReplicas]
      properties:
        scaleTargetRef: *workload
        minReplicas: {<<: *positive, default: 1}
        maxReplicas: *positive
        targetCPUUtilizationPercentage: *positive
      x-kubernetes-validations: [*bounds]
  ScaledObject:
    keda.sh/v1alpha1:
      type: object
      required: [scaleTargetRef, triggers]
      properties:
        scaleTargetRef:
          type: object
          required: [name]
          properties: {apiVersion: *text, kind: *text, name: *name, envSourceContainerName: *text}
        minReplicaCount: {<<: *count, default: 0}
        maxReplicaCount: {<<: *positive, default: 100}
        idleReplicaCount: *count
        pollingInterval: *positive
        cooldownPeriod: *count
        initialCooldownPeriod: *count
        fallback:
          type: object
          required: [failureThreshold, replicas]
          properties:
            failureThreshold: *count
            replicas: *count
            behavior: {enum: [static, currentReplicas, currentReplicasIfHigher, currentReplicasIfLower, scalingModifiers]}
        advanced:
          type: object
          properties:
            restoreToOriginalReplicaCount: {type: boolean}
            horizontalPodAutoscalerConfig: {type: object, properties: {name: *text, behavior: *behavior}}
            scalingModifiers:
              type: object
              properties: {formula: *text, target: *text, activationTarget: *text, metricType: {enum: [AverageValue, Value]}}
        triggers:
          type: array
          minItems: 1
          items:
            type: object
            required: [type, metadata]
            properties:
              type: *name
              name: *text
              metricType: {enum: ['', AverageValue, Value, Utilization]}
              metadata: *texts
              useCachedMetrics: {type: boolean}
              authenticationRef:
                type: object
                required: [name]
                properties: {name: *text, kind: {enum: [TriggerAuthentication, ClusterTriggerAuthentication]}}
            # KEDA's controller checks these, and not its CRD.
            x-kubernetes-validations:
            - rule: self.type != 'prometheus' || has(self.metadata.serverAddress)
              message: is required
              fieldPath: .metadata.serverAddress
            - rule: self.type != 'prometheus' || has(self.metadata.query)
              message: is required
              fieldPath: .metadata.query
            - rule: self.type != 'prometheus' || self.metadata.threshold.matches('^ *[-+]?[0-9.]+([eE][-+]?[0-9]+)? *$')
              message: must be a number
              fieldPath: .metadata.threshold
            - rule: "!(self.type in ['cpu', 'memory']) || has(self.metricType) || has(self.metadata.type)"
              message: must be Utilization or AverageValue
              fieldPath: .metricType
      x-kubernetes-validations:
      - rule: self.minReplicaCount <= self.maxReplicaCount
        message: minReplicaCount must not be larger than maxReplicaCount
        fieldPath: .minReplicaCount
