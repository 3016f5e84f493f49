# Generated from crates/api by `make generate`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: metricautoscalers.metricautoscaler.dev
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
spec:
  group: metricautoscaler.dev
  names:
    categories:
    - all
    kind: MetricAutoscaler
    plural: metricautoscalers
    shortNames:
    - mas
    singular: metricautoscaler
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Kind of the target.
      jsonPath: .spec.scaleTargetRef.kind
      name: Kind
      type: string
    - description: Name of the target.
      jsonPath: .spec.scaleTargetRef.name
      name: Target
      type: string
    - description: >-
        The current value and the target value of each metric. (avg) means per replica
        or per pod. A metric that could not be read shows its state, such as <Missing>.
      jsonPath: .status.targets
      name: Targets
      type: string
    - description: Minimum number of replicas.
      jsonPath: .spec.minReplicas
      name: Min
      type: integer
    - description: Maximum number of replicas.
      jsonPath: .spec.maxReplicas
      name: Max
      type: integer
    - description: The replica count in the spec of the target when the operator last read it.
      jsonPath: .status.currentReplicas
      name: Replicas
      type: integer
    - description: The replica count that the operator decided on.
      jsonPath: .status.desiredReplicas
      name: Desired
      type: integer
    - description: "The mode in which the operator runs this autoscaler: spec.mode, unless the annotation metricautoscaler.dev/paused-until or the operator's flag --max-mode restricts it."
      jsonPath: .status.effectiveMode
      name: Mode
      type: string
    - description: Whether the autoscaler is working.
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: Time since the autoscaler was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: Reason of the Ready condition.
      jsonPath: .status.conditions[?(@.type=='Ready')].reason
      name: Reason
      priority: 1
      type: string
    - description: "Reason of the ScalingLimited condition: why the replica count differs from what the metrics recommend."
      jsonPath: .status.conditions[?(@.type=='ScalingLimited')].reason
      name: Limit
      priority: 1
      type: string
    - description: The latest decision, and its reasons.
      jsonPath: .status.summary
      name: Summary
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          Scales one workload based on PromQL queries, or on the metrics of a
          HorizontalPodAutoscaler.
        properties:
          spec:
            description: The workload to scale, its replica limits, and the metrics to scale on.
            properties:
              behavior:
                description: |-
                  Limits on how fast the replica count may change. The fields, bounds and defaults are those of a HorizontalPodAutoscaler (autoscaling/v2), so you can copy this section from one. Unlike there, a fraction must be written in quotes, such as "0.05".

                  Default for scaling up: at most 4 pods or 100 percent in 15 seconds, whichever is more. Default for scaling down: only after the metrics have recommended fewer replicas for 300 seconds.
                properties:
                  scaleDown:
                    description: "Rules for scaling down. Default: a stabilization window of 300 seconds, and at most 100 percent in 15 seconds."
                    properties:
                      policies:
                        description: |-
                          Limits on how much the replica count may change within a period: 1 to 16 policies. If this field is omitted, the default policies for this direction apply.

                          Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
                        items:
                          properties:
                            periodSeconds:
                              description: "Length of the period in seconds: 1 to 1800."
                              maximum: 1800
                              minimum: 1
                              type: integer
                            type:
                              description: >-
                                The unit of the value field. Pods means a number of pods. Percent means a
                                percentage of the replicas at the start of the period.
                              enum:
                              - Pods
                              - Percent
                              type: string
                            value:
                              description: "The largest change within the period, in pods or percent: at least 1."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                          required:
                          - periodSeconds
                          - type
                          - value
                          type: object
                        maxItems: 16
                        type: array
                        x-kubernetes-validations:
                        - message: "policies must hold at least one policy: leave the field out for the default, or set selectPolicy: Disabled for no change in this direction"
                          rule: size(self) > 0
                        nullable: true
                      selectPolicy:
                        description: |-
                          Which policy applies if there are several. Default Max.

                          Max: the policy that allows the largest change.

                          Min: the policy that allows the smallest change.

                          Disabled: the target never scales in this direction.
                        enum:
                        - Max
                        - Min
                        - Disabled
                        type: string
                      stabilizationWindowSeconds:
                        description: "Seconds for which past recommendations are considered: 0 to 3600. A recommendation is the number of replicas that one evaluation computed from the metrics. The target scales up only to the lowest recommendation in this window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown."
                        maximum: 3600
                        minimum: 0
                        type: integer
                      tolerance:
                        description: "How far a metric may deviate from its target value before the workload scales in this direction, as a fraction of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: \"0.05\", or write 50m. Default 0.1."
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                          rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    type: object
                    nullable: true
                  scaleUp:
                    description: "Rules for scaling up. Default: no stabilization window, and at most 4 pods or 100 percent in 15 seconds, whichever is more."
                    properties:
                      policies:
                        description: |-
                          Limits on how much the replica count may change within a period: 1 to 16 policies. If this field is omitted, the default policies for this direction apply.

                          Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
                        items:
                          properties:
                            periodSeconds:
                              description: "Length of the period in seconds: 1 to 1800."
                              maximum: 1800
                              minimum: 1
                              type: integer
                            type:
                              description: >-
                                The unit of the value field. Pods means a number of pods. Percent means a
                                percentage of the replicas at the start of the period.
                              enum:
                              - Pods
                              - Percent
                              type: string
                            value:
                              description: "The largest change within the period, in pods or percent: at least 1."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                          required:
                          - periodSeconds
                          - type
                          - value
                          type: object
                        maxItems: 16
                        type: array
                        x-kubernetes-validations:
                        - message: "policies must hold at least one policy: leave the field out for the default, or set selectPolicy: Disabled for no change in this direction"
                          rule: size(self) > 0
                        nullable: true
                      selectPolicy:
                        description: |-
                          Which policy applies if there are several. Default Max.

                          Max: the policy that allows the largest change.

                          Min: the policy that allows the smallest change.

                          Disabled: the target never scales in this direction.
                        enum:
                        - Max
                        - Min
                        - Disabled
                        type: string
                      stabilizationWindowSeconds:
                        description: "Seconds for which past recommendations are considered: 0 to 3600. A recommendation is the number of replicas that one evaluation computed from the metrics. The target scales up only to the lowest recommendation in this window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown."
                        maximum: 3600
                        minimum: 0
                        type: integer
                      tolerance:
                        description: "How far a metric may deviate from its target value before the workload scales in this direction, as a fraction of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: \"0.05\", or write 50m. Default 0.1."
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                          rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    type: object
                    nullable: true
                type: object
                nullable: true
              busyPods:
                description: "Removes idle pods first. A scale-down does not choose a pod that was busy at its last scrape, until the longest wait is over. For a Deployment, the operator needs the RBAC permission to patch pods: see docs/guide/queue-workers.md. Cannot be combined with membership."
                properties:
                  maxWaitSeconds:
                    description: "The longest time for which busy pods delay a scale-down: 0 to 86400 seconds. After it, the pods with the smallest values are removed. With 0, the operator only prefers idle pods."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  query:
                    description: |-
                      A PromQL query that returns one series for each pod, with the labels namespace and pod. A pod is idle if its value is 0. A Ready pod without a series is busy. The query goes to the source of the queue, or else to that of the first metric query, or else to the default source. 1 to 4096 characters.

                      Example: `sum by (namespace, pod) (worker_jobs_running{namespace="shop"})`
                    maxLength: 4096
                    minLength: 1
                    type: string
                required:
                - maxWaitSeconds
                - query
                type: object
                nullable: true
              cooldown:
                description: "How long to wait after each change of the replica count. Default: no cooldown."
                properties:
                  scaleDownSeconds:
                    description: "After any change of the replica count, the target does not scale down for this many seconds: 0 to 86400, default 0. Manual scaling also starts the cooldown."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  scaleToZeroSeconds:
                    description: "Seconds without work before the target is scaled to zero: 0 to 86400. Applies only with minReplicas 0. Default: 300, or the scale-down stabilization window if that is longer."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  scaleUpSeconds:
                    description: "After a scale-up, the target does not scale up again for this many seconds: 0 to 86400, default 0. Manual scaling also starts the cooldown."
                    maximum: 86400
                    minimum: 0
                    type: integer
                type: object
                nullable: true
              dataChecks:
                description: "Whether the operator probes the series behind each PromQL query before it scales: those of the metrics, the queue, busyPods and maxReplicasFrom. The dataChecks field of a metric overrides it, and explains both values. Set Disabled if the source rejects the queries of the data checks. Default Enabled."
                enum:
                - Enabled
                - Disabled
                type: string
              fallback:
                description: "A minimum number of replicas that applies when no metric has been readable for some time. Default: none, so the target keeps its current replicas."
                properties:
                  afterSeconds:
                    description: "Seconds without any readable metric after which the fallback applies: 1 to 86400."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  minReplicas:
                    description: "The minimum number of replicas while the fallback applies: 1 to maxReplicas. A target with more replicas keeps them."
                    maximum: 2147483647
                    minimum: 1
                    type: integer
                required:
                - afterSeconds
                - minReplicas
                type: object
                nullable: true
              forecast:
                description: >-
                  Adds replicas before a load that repeats daily, so that they are Ready when it
                  arrives. The forecast uses the last seven days of each query that has
                  target.averageValue, and neither perPod nor series. It never lowers the replica count. Use
                  kubectl mas replay --suggest to find out whether it suits your load.
                properties:
                  readyAfterSeconds:
                    description: >-
                      Seconds from a scale-up until the new pod is Ready, including a new node if one
                      is usually needed. From 0 to 3600. The minimum of each schedule also starts this
                      much earlier.
                    maximum: 3600
                    minimum: 0
                    type: integer
                required:
                - readyAfterSeconds
                type: object
                nullable: true
              intervalSeconds:
                default: 15
                description: "Seconds between evaluations: 1 to 3600, default 15. The operator raises a shorter interval to its own minimum (--min-interval, 5 seconds by default), and reports that in the status. An interval shorter than the scrape interval of the metrics has no advantage."
                maximum: 3600
                minimum: 1
                type: integer
              maxReplicas:
                description: The maximum number of replicas. Must be at least minReplicas.
                maximum: 2147483647
                minimum: 1
                type: integer
                x-kubernetes-validations:
                - message: "maxReplicas must be at least 1: to stop the workload, run kubectl scale --replicas=0 on it, which pauses the autoscaler"
                  rule: self != 0
              maxReplicasFrom:
                description: >-
                  Caps what the metrics and the forecast recommend, for example at the number of
                  Kafka partitions. The cap applies before the stabilization window, and never goes
                  below minReplicas or a scheduled minimum.
                properties:
                  query:
                    description: |-
                      A PromQL query that returns one number, which is rounded down. An empty result means no cap. If the query fails, the last cap stays for five minutes. The query goes to the source of the queue, or else to that of the first metric query, or else to the default source. 1 to 4096 characters.

                      Example: `max(kafka_topic_partitions{namespace="shop",topic="orders"})`
                    maxLength: 4096
                    minLength: 1
                    type: string
                required:
                - query
                type: object
                nullable: true
              membership:
                description: |-
                  Scales a StatefulSet whose pods are members of a cluster, such as brokers, by one member at a time. A member leaves the cluster before its pod is removed. A new member joins the cluster before the next pod is added. Default: none, so the replica count is changed in one step.

                  Editing this field aborts a leave or join that is in progress, if that is still possible.

                  Example: `{profileName: vernemq}`
                properties:
                  profileName:
                    description: >-
                      Name of the MembershipProfile, which describes how members of this kind of
                      cluster leave and join. The profiles vernemq, etcd, rabbitmq, elasticsearch and
                      opensearch are built in. A MembershipProfile object with the same name replaces a
                      built-in profile.
                    maxLength: 253
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: "profileName must be the name of a MembershipProfile: lower case letters, digits, '-' and '.', with a letter or digit first and last"
                      rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                required:
                - profileName
                type: object
                nullable: true
              metrics:
                description: |-
                  The metrics to scale on: at most 8. Each metric recommends a number of replicas, and the largest recommendation wins. While a metric cannot be read, the target can scale up but not down. whenMissing and whenNaN can change this. Default, unless queue is set or minReplicas is 0: the CPU of the pods, at 80 percent of what they request.

                  The metrics of a HorizontalPodAutoscaler (autoscaling/v2) can be pasted. Example, 60 percent of the CPU that the pods request: `{resource: {name: cpu, target: {averageUtilization: 60}}}`

                  Example, 100 messages per second for each replica: `{name: publish-rate, prometheus: {query: 'sum(rate(vernemq_mqtt_publish_received{namespace="messaging"}[4m]))'}, target: {averageValue: 100}}`
                items:
                  properties:
                    activationValue:
                      description: >-
                        The threshold for scaling from zero. It applies only if minReplicas is 0. The
                        target stays at zero while this metric is at or below the threshold, and scales up
                        when the metric is above it. The threshold is compared with the whole result,
                        not with an average. A quantity of 0 or above. Default 0.
                      maxLength: 32
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                        rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    containerResource:
                      description: |-
                        CPU or memory of one container in each pod, from metrics-server.

                        Example: `{name: cpu, container: app, target: {averageUtilization: 60}}`
                      properties:
                        container:
                          description: Name of the container.
                          maxLength: 63
                          minLength: 1
                          type: string
                        name:
                          description: "Name of the resource: cpu or memory."
                          maxLength: 253
                          minLength: 1
                          type: string
                        target:
                          description: The target usage of the containers.
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                          oneOf:
                          - required:
                            - averageUtilization
                          - required:
                            - averageValue
                          nullable: true
                        targetAverageUtilization:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: integer
                          minimum: -2147483648
                          maximum: 2147483647
                        targetAverageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                      required:
                      - container
                      - name
                      type: object
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.target) && !has(self.targetAverageUtilization) &&
                          !has(self.targetAverageValue)
                        messageExpression: "has(self.targetAverageUtilization) ? 'write target: {averageUtilization: %d} instead of targetAverageUtilization'.format([self.targetAverageUtilization]) : has(self.targetAverageValue) ? 'write target: {averageValue: %s} instead of targetAverageValue'.format([self.targetAverageValue]) : 'needs a target, such as target: {averageUtilization: 60}'"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    dataChecks:
                      description: |-
                        Whether the operator probes the series behind a PromQL query before it scales. Default: spec.dataChecks, or else Enabled.

                        Enabled: stale or lost data does not scale the target down, and series that have ended do not scale it up.

                        Disabled: the operator sends no probes, and scales on the query's result. whenMissing and whenNaN apply at once. The operator assumes that the metric can scale the target up from zero. A failed query, or a response with a warning, still blocks scaling down.
                      enum:
                      - Enabled
                      - Disabled
                      type: string
                    external:
                      description: |-
                        A metric of something outside the cluster, such as a queue, from an adapter of the external metrics API.

                        Example: `{metric: {name: queue-length, selector: {matchLabels: {queue: orders}}}, target: {averageValue: 30}}`
                      properties:
                        metric:
                          description: The metric's name and selector.
                          properties:
                            name:
                              description: Name of the metric.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must not contain '/' or '%', and must not be '.' or '..'
                                rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                            selector:
                              description: "A label selector for the metric's series. Default: all series."
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  items:
                                    properties:
                                      key:
                                        description: The label.
                                        maxLength: 253
                                        type: string
                                      operator:
                                        description: How the label's value is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        type: string
                                      values:
                                        description: Values, for In and NotIn.
                                        items:
                                          maxLength: 253
                                          type: string
                                        maxItems: 16
                                        type: array
                                        nullable: true
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                                matchLabels:
                                  additionalProperties:
                                    maxLength: 253
                                    type: string
                                  description: Labels with the value that they must have.
                                  maxProperties: 16
                                  type: object
                                  nullable: true
                              type: object
                              nullable: true
                          required:
                          - name
                          type: object
                          nullable: true
                        target:
                          description: "The target value for the sum of the metric's values: value (in total) or averageValue (for each replica)."
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                          oneOf:
                          - required:
                            - averageValue
                          - required:
                            - value
                          nullable: true
                        metricName:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: string
                          maxLength: 253
                        metricSelector:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                        targetAverageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                        targetValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                      not:
                        anyOf:
                        - required:
                          - targetAverageValue
                        - required:
                          - targetValue
                        not:
                          required:
                          - metricName
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.metric) && has(self.target) && !has(self.metricName) &&
                          !has(self.metricSelector)
                        messageExpression: "'write metric: {name: %s%s} and target: {averageValue: ...} or target: {value: ...}; metricName, metricSelector, targetAverageValue and targetValue are older names'.format([has(self.metricName) ? self.metricName : '...', has(self.metricSelector) ? ', selector: ...' : ''])"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    maxSampleAgeSeconds:
                      description: "The maximum age of a sample from metrics-server or an adapter, in seconds: 1 to 86400. An older sample is ignored. Default: 180 for CPU and memory, 600 for the others. For a query, set this field inside prometheus."
                      maximum: 86400
                      minimum: 1
                      type: integer
                    name:
                      description: "Name of the metric, unique in the list. The status, the events and the operator's own metrics use it. A DNS label of at most 63 characters, such as publish-rate. Default: derived from the source, such as cpu."
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    object:
                      description: >-
                        A metric of one other object, such as an Ingress, from an adapter of the custom
                        metrics API.
                      properties:
                        describedObject:
                          description: The object that the metric describes, in the same namespace.
                          properties:
                            apiVersion:
                              description: API group and version of the object, such as networking.k8s.io/v1. Default v1.
                              maxLength: 317
                              type: string
                            kind:
                              description: Kind of the object, such as Ingress.
                              maxLength: 63
                              minLength: 1
                              type: string
                            name:
                              description: Name of the object.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must not contain '/' or '%', and must not be '.' or '..'
                                rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                          required:
                          - kind
                          - name
                          type: object
                          nullable: true
                        metric:
                          description: The metric's name and selector.
                          properties:
                            name:
                              description: Name of the metric.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must not contain '/' or '%', and must not be '.' or '..'
                                rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                            selector:
                              description: "A label selector for the metric's series. Default: all series."
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  items:
                                    properties:
                                      key:
                                        description: The label.
                                        maxLength: 253
                                        type: string
                                      operator:
                                        description: How the label's value is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        type: string
                                      values:
                                        description: Values, for In and NotIn.
                                        items:
                                          maxLength: 253
                                          type: string
                                        maxItems: 16
                                        type: array
                                        nullable: true
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                                matchLabels:
                                  additionalProperties:
                                    maxLength: 253
                                    type: string
                                  description: Labels with the value that they must have.
                                  maxProperties: 16
                                  type: object
                                  nullable: true
                              type: object
                              nullable: true
                          required:
                          - name
                          type: object
                          nullable: true
                        target:
                          description: "The target value: value (in total) or averageValue (for each replica)."
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^0$|^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            apiVersion:
                              description: >-
                                Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                                message that shows what to write instead.
                              type: string
                              maxLength: 253
                            kind:
                              description: >-
                                Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                                message that shows what to write instead.
                              type: string
                              maxLength: 253
                            name:
                              description: >-
                                Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                                message that shows what to write instead.
                              type: string
                              maxLength: 253
                          type: object
                          anyOf:
                          - required:
                            - averageValue
                          - required:
                            - value
                          - required:
                            - kind
                          nullable: true
                        metricName:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: string
                          maxLength: 253
                        selector:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                        averageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                        targetValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                      not:
                        anyOf:
                        - required:
                          - averageValue
                        - required:
                          - targetValue
                        not:
                          required:
                          - metricName
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.describedObject) && has(self.metric) && has(self.target) &&
                          !has(self.target.kind) && !has(self.metricName) && !has(self.selector)
                        messageExpression: "'write describedObject: {apiVersion: ..., kind: ..., name: ...}, metric: {name: %s%s} and target: {value: ...}; target for the object, metricName, selector and targetValue are older names'.format([has(self.metricName) ? self.metricName : '...', has(self.selector) ? ', selector: ...' : ''])"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    pods:
                      description: |-
                        A metric of each pod, from an adapter of the custom metrics API, such as prometheus-adapter.

                        Example: `{metric: {name: requests-per-second}, target: {averageValue: 100}}`
                      properties:
                        metric:
                          description: The metric's name and selector.
                          properties:
                            name:
                              description: Name of the metric.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must not contain '/' or '%', and must not be '.' or '..'
                                rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                            selector:
                              description: "A label selector for the metric's series. Default: all series."
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  items:
                                    properties:
                                      key:
                                        description: The label.
                                        maxLength: 253
                                        type: string
                                      operator:
                                        description: How the label's value is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        type: string
                                      values:
                                        description: Values, for In and NotIn.
                                        items:
                                          maxLength: 253
                                          type: string
                                        maxItems: 16
                                        type: array
                                        nullable: true
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                                matchLabels:
                                  additionalProperties:
                                    maxLength: 253
                                    type: string
                                  description: Labels with the value that they must have.
                                  maxProperties: 16
                                  type: object
                                  nullable: true
                              type: object
                              nullable: true
                          required:
                          - name
                          type: object
                          nullable: true
                        target:
                          description: "The target value for each pod: set averageValue."
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                          oneOf:
                          - required:
                            - averageValue
                          nullable: true
                        metricName:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: string
                          maxLength: 253
                        selector:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                        targetAverageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                      not:
                        anyOf:
                        - required:
                          - targetAverageValue
                        not:
                          required:
                          - metricName
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.metric) && has(self.target) && !has(self.metricName) &&
                          !has(self.selector)
                        messageExpression: "'write metric: {name: %s%s} and target: {averageValue: ...}; metricName, selector and targetAverageValue are older names'.format([has(self.metricName) ? self.metricName : '...', has(self.selector) ? ', selector: ...' : ''])"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    prometheus:
                      description: A PromQL query. Set target next to prometheus, not inside it.
                      properties:
                        lookBackSeconds:
                          description: "How far the query looks back, in seconds: 1 to 86400. Set it only if the query uses a recording rule, because a recording rule hides its range. Default: the longest range in the query, plus the range of a subquery around it. A selector without a range counts as 300. Offsets do not count."
                          maximum: 86400
                          minimum: 1
                          type: integer
                        maxSampleAgeSeconds:
                          description: "The maximum age of the newest sample that the query reads, in seconds: 1 to 86400. The operator checks it before it scales the target. If the sample is older, the reading is Stale and scales neither up nor down. A few scrape intervals are a good choice. Default: the longest range in the query, where a selector without a range counts as 300, or lookBackSeconds if that is more."
                          maximum: 86400
                          minimum: 1
                          type: integer
                        perPod:
                          description: |-
                            Set this if the query returns one series for each pod. Two labels of each series identify the pod. Without perPod, the result must be one number.

                            Pods of other workloads are ignored. For a pod that has not started or has no series, the operator assumes the value that makes the change of the replica count smaller. For a scale-down, a pod that is younger than the range of the query counts as if its value were exactly averageValue.

                            The range of a rate needs four scrapes if the series are pushed or come from cAdvisor.

                            Example of a query: `sum by (namespace, pod) (rate(http_requests_total{namespace="shop"}[2m]))`
                          properties:
                            namespaceLabel:
                              description: "Label with the namespace of the pod. It is needed because StatefulSets in different namespaces can have pods with the same name. Default: namespace."
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: "must be the name of a Prometheus label, such as pod or k8s.pod.name: not empty, and without spaces"
                                rule: self.matches('^[^\\x00-\\x20\\x7f]+$')
                            podLabel:
                              description: "Label with the name of the pod. Default: pod. A name such as k8s.pod.name needs Prometheus 3."
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: "must be the name of a Prometheus label, such as pod or k8s.pod.name: not empty, and without spaces"
                                rule: self.matches('^[^\\x00-\\x20\\x7f]+$')
                          type: object
                        query:
                          description: |-
                            The query: 1 to 4096 characters, and at most 4096 bytes. The result must be one number: a scalar or one series. If there are several series, aggregate them with sum, max or avg, or set perPod. A counter needs a rate, whose range must cover two scrapes, and should cover four. `[2m]` works if Prometheus scrapes at least once a minute.

                            Example: `sum(rate(http_requests_total{namespace="shop",service="cart"}[2m]))`
                          maxLength: 4096
                          minLength: 1
                          type: string
                        series:
                          additionalProperties:
                            maxLength: 1024
                            type: string
                          description: |-
                            Labels that select one series from a result that has many. All autoscalers with the same query then share one request. They also share the checks of the data's age and coverage. Without this field, the query must return one series.

                            Example, for `sum by (namespace, service) (rate(http_requests_total[2m]))`: `{namespace: shop, service: cart}`
                          maxProperties: 16
                          type: object
                          nullable: true
                        source:
                          description: "Name of the source to query, such as team-a. The administrator defines the sources, and which namespaces may use each. Without this field, the operator queries the source named default: the Prometheus that it was installed with."
                          maxLength: 63
                          type: string
                          x-kubernetes-validations:
                          - message: >-
                              must be the name that the administrator has given a source, such as team-a, and
                              not a URL
                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      required:
                      - query
                      type: object
                      x-kubernetes-validations:
                      - message: "set series or perPod, not both: perPod picks the series of the target's pods by itself"
                        rule: "!has(self.series) || size(self.series) == 0 || !has(self.perPod)"
                      nullable: true
                    resource:
                      description: |-
                        CPU or memory of the pods, from metrics-server. averageUtilization compares their usage with their requests. averageValue compares their average usage with a quantity.

                        Example: `{name: cpu, target: {averageUtilization: 60}}`
                      properties:
                        name:
                          description: "Name of the resource: cpu or memory."
                          maxLength: 253
                          minLength: 1
                          type: string
                        target:
                          description: The target usage of the pods.
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                          oneOf:
                          - required:
                            - averageUtilization
                          - required:
                            - averageValue
                          nullable: true
                        targetAverageUtilization:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: integer
                          minimum: -2147483648
                          maximum: 2147483647
                        targetAverageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.target) && !has(self.targetAverageUtilization) &&
                          !has(self.targetAverageValue)
                        messageExpression: "has(self.targetAverageUtilization) ? 'write target: {averageUtilization: %d} instead of targetAverageUtilization'.format([self.targetAverageUtilization]) : has(self.targetAverageValue) ? 'write target: {averageValue: %s} instead of targetAverageValue'.format([self.targetAverageValue]) : 'needs a target, such as target: {averageUtilization: 60}'"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    target:
                      description: >-
                        The target value for the result of the PromQL query. Set exactly one of value
                        and averageValue. Other types of metric have their own, nested target field.
                      properties:
                        averageValue:
                          description: |-
                            The target value for the query's result divided by the number of replicas: replicas = result / averageValue, rounded up. Use it for totals, such as the requests per second of the whole workload or the length of a queue. With prometheus.perPod, it is the target value for the average of the pods.

                            A quantity above 0: 100, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: "must be a quantity above 0 and at most 1E, such as 100, 1e3, 60m or 2Gi (quote fractions: \"0.5\")"
                            rule: "type(self) == int ? self > 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) > 0 && !amount.isGreaterThan(quantity('1E')))"
                        value:
                          description: |-
                            The target value for the query's result itself: the replica count is multiplied by result / value. Use it for results that fall when there are more replicas, such as a latency or a utilization. Use averageValue for a total, such as the length of a queue. Otherwise the replica count would keep growing until it reaches maxReplicas.

                            A quantity above 0: 20, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: "must be a quantity above 0 and at most 1E, such as 100, 1e3, 60m or 2Gi (quote fractions: \"0.5\")"
                            rule: "type(self) == int ? self > 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) > 0 && !amount.isGreaterThan(quantity('1E')))"
                      type: object
                      x-kubernetes-validations:
                      - message: >-
                          set exactly one of value (the query's result itself) and averageValue (the
                          result divided by the replicas)
                        rule: has(self.value) != has(self.averageValue)
                      nullable: true
                    type:
                      description: >-
                        The type of the source, as in a HorizontalPodAutoscaler. Optional. It must
                        match the field that is set, such as resource.
                      enum:
                      - Prometheus
                      - Resource
                      - ContainerResource
                      - Pods
                      - Object
                      - External
                      type: string
                    whenMissing:
                      description: |-
                        How to treat an empty result: no series, or no sample. Default Hold. If the field is not set, the 0 of `... or vector(0)` counts as Zero once a metric has had series, and a 0 from an adapter means that there is no work.

                        Hold: the load is unknown, so the target does not scale down, and a sleeping one gets one replica after five minutes. If you set Hold explicitly, a 0 from an adapter also keeps the last replica.

                        Zero: there is no load. For a query, this applies once Prometheus has been scraping for the query's whole lookback (see lookBackSeconds). The operator checks the up series for that. Zero does not apply while a scrape target that supplied the query's series is down, or while a pod that supplies them is not scraped. Do not use Zero if several scrapers write into one store (Mimir, Thanos): a scraper that stops looks like no load.

                        Ignore: the decision is made without this metric.
                      enum:
                      - Hold
                      - Zero
                      - Ignore
                      type: string
                    whenNaN:
                      description: |-
                        How to treat a result of NaN (such as 0/0 for a ratio without load) or -Inf. Default Hold. +Inf always counts as load: it blocks scaling down, and keeps the last replica.

                        Hold: the load is unknown, so the target does not scale down.

                        Zero: there is no load. This has the same conditions as whenMissing: Zero, with one exception. If every selector of the query has fresh series, no up series is needed.
                      enum:
                      - Hold
                      - Zero
                      type: string
                  type: object
                  x-kubernetes-validations:
                  - message: >-
                      a metric needs exactly one of prometheus, resource, containerResource, pods,
                      object or external
                    rule: "[has(self.prometheus), has(self.resource), has(self.containerResource), has(self.pods), has(self.object), has(self.external)].filter(is, is).size() == 1"
                  - fieldPath: .type
                    message: "type does not match the field that is set: leave type out, or make the two agree"
                    rule: "!has(self.type) || (self.type == 'Prometheus' ? has(self.prometheus) : self.type == 'Resource' ? has(self.resource) : self.type == 'ContainerResource' ? has(self.containerResource) : self.type == 'Pods' ? has(self.pods) : self.type == 'Object' ? has(self.object) : has(self.external))"
                  - message: >-
                      put target beside prometheus; for other types of metric put it inside, as in
                      resource.target
                    rule: has(self.prometheus) == has(self.target)
                  - message: "with perPod, set target.averageValue: the target value for each pod"
                    rule: "!has(self.prometheus) || !has(self.prometheus.perPod) || !has(self.target) || has(self.target.averageValue)"
                  - fieldPath: .maxSampleAgeSeconds
                    message: for a query, put maxSampleAgeSeconds inside prometheus
                    rule: "!has(self.prometheus) || !has(self.maxSampleAgeSeconds)"
                  - fieldPath: .activationValue
                    message: "a per-pod metric cannot wake a target: activationValue is for external, object and queries without perPod"
                    rule: "!has(self.activationValue) || has(self.external) || has(self.object) || (has(self.prometheus) && !has(self.prometheus.perPod))"
                  - fieldPath: .dataChecks
                    message: dataChecks is only for a PromQL query
                    rule: "!has(self.dataChecks) || has(self.prometheus)"
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: each name must be unique in the list
                  rule: self.all(a, !has(a.name) || self.exists_one(b, has(b.name) && b.name == a.name))
                nullable: true
              minReplicas:
                default: 1
                description: |-
                  The minimum number of replicas. Default 1.

                  0: the target is scaled to zero while there is no work, and scales up when a metric is above its activationValue. This needs a queue, or a metric that has a value without pods: external, object, or a PromQL query about something other than the target's own pods. Nothing buffers requests meanwhile, so use it for queue consumers and the like.

                  Without such a metric, a schedule must have a minReplicas. The target is then at 0 while no scheduled minimum applies.

                  If a user scales the target to 0, the autoscaler pauses and leaves the target at 0.
                maximum: 2147483647
                minimum: 0
                type: integer
              mode:
                default: Active
                description: |-
                  What the operator does with its decisions. Default Active.

                  Active: the operator scales the target.

                  DryRun: the operator computes the desired replicas from the target's actual replicas, and reports them in the status. It never writes to the target. Use this mode to compare with another autoscaler that is active.

                  Paused: the operator reads no metrics and makes no decisions. The target keeps its replicas.
                enum:
                - Active
                - DryRun
                - Paused
                type: string
              ownerCheck:
                description: >-
                  Whether the operator leaves the target alone if another controller owns it and
                  has set its replica count. Set Disabled if that owner sets only the initial
                  count, as Flagger does with an autoscalerRef. If the owner keeps reverting the
                  operator's changes, the operator reports Contended, and only scales up. Default Enabled.
                enum:
                - Enabled
                - Disabled
                type: string
              queue:
                description: "Sizes a pool of queue workers from its work: the jobs in progress, plus enough slots to clear the backlog in drainSeconds. Set waiting, and either running, or arrivals and jobSeconds. Each query must return one number, and has 1 to 4096 characters. The result is a metric named queue. See docs/guide/queue-workers.md."
                properties:
                  activationValue:
                    description: >-
                      The threshold for scaling from zero. It applies only if minReplicas is 0. The
                      target stays at zero until more jobs than this wait. A quantity of 0 or above.
                      Default 0.
                    maxLength: 32
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                      rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                  arrivals:
                    description: |-
                      A PromQL query for the jobs that arrive per second. Use it in place of running if the workers prefetch jobs, or do not report the jobs in progress.

                      Example: `sum(rate(kafka_topic_partition_current_offset{namespace="shop",topic="orders"}[2m]))`
                    maxLength: 4096
                    minLength: 1
                    type: string
                  completed:
                    description: >-
                      A PromQL query for the jobs that end per second, including failed ones. The
                      duration of a job is running divided by completed. Leave it out if jobs take longer
                      than drainSeconds. An empty result counts as 0.
                    maxLength: 4096
                    minLength: 1
                    type: string
                  dataChecks:
                    description: "Whether the operator probes the series behind these queries before it scales, as for a metric. Default: spec.dataChecks, or else Enabled."
                    enum:
                    - Enabled
                    - Disabled
                    type: string
                  drainSeconds:
                    description: "The time in which a backlog should be cleared: 1 to 86400 seconds. Default 60. A job can wait longer, for example while a pod starts."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  jobSeconds:
                    description: "The mean duration of a job while none can be measured, in seconds: above 0, and at most 86400. A number such as 0.2, not a quantity. Required with arrivals. Without any duration, each waiting job gets a slot."
                    exclusiveMinimum: true
                    maximum: 86400
                    minimum: 0
                    type: number
                  jobSecondsFrom:
                    description: >-
                      A PromQL query for the mean duration of a job in seconds. Only with arrivals.
                      jobSeconds applies while the result is empty, NaN or 0.
                    maxLength: 4096
                    minLength: 1
                    type: string
                  jobsPerReplica:
                    description: "The number of jobs that one replica runs at once: 1 to 1000000. Default 1."
                    maximum: 1000000
                    minimum: 1
                    type: integer
                  running:
                    description: |-
                      A PromQL query for the number of jobs in progress, without prefetched jobs. For jobs that are shorter than the scrape interval, average it. An empty result counts as 0 only while the target has 0 replicas.

                      Example: `avg_over_time(sum(rq_jobs{namespace="shop",status="started"})[2m:15s])`
                    maxLength: 4096
                    minLength: 1
                    type: string
                  source:
                    description: "Name of the source that receives these queries, and those of busyPods and maxReplicasFrom. Default: the source named default."
                    maxLength: 63
                    type: string
                    x-kubernetes-validations:
                    - message: >-
                        must be the name that the administrator has given a source, such as team-a, and
                        not a URL
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  waiting:
                    description: |-
                      A PromQL query for the number of jobs that wait. With arrivals, it must include the jobs that workers have fetched but not finished.

                      Example: `sum(redis_key_size{namespace="shop",key="celery"})`
                    maxLength: 4096
                    minLength: 1
                    type: string
                  whenMissing:
                    description: How to treat an empty result of waiting, as for a metric. Default Hold.
                    enum:
                    - Hold
                    - Zero
                    - Ignore
                    type: string
                required:
                - waiting
                type: object
                x-kubernetes-validations:
                - message: "a queue has one of two forms: waiting and running, optionally with completed and jobSeconds; or waiting, arrivals and jobSeconds, optionally with jobSecondsFrom"
                  rule: "has(self.running) ? !has(self.arrivals) && !has(self.jobSecondsFrom) : has(self.arrivals) && has(self.jobSeconds) && !has(self.completed)"
                nullable: true
              readyPolicy:
                description: >-
                  Whether the Ready condition requires a usable metric. Helm 4 and Flux wait for
                  that condition. So with RequireMetrics, a Prometheus outage or a new service
                  without series fails the application's release. Scaling is the same with both values.
                  Default IgnoreMetrics.
                enum:
                - RequireMetrics
                - IgnoreMetrics
                type: string
              rebalance:
                description: "Spreads connected clients over the members, once after a scale-up, a restart or an aborted leave, and when the field is added. The operator disconnects clients of the fullest member until every member has 0.5 to 1.2 times the mean number of connections. The clients must reconnect by themselves, and in MQTT each disconnect publishes the client's last will. Requires membership, with a profile that has rebalance requests, such as vernemq. See docs/guide/stateful.md. Default: only the clients of a leaving member are moved."
                properties:
                  clientsPerSecond:
                    default: 10
                    description: "The largest number of clients that the operator disconnects in a second: 1 to 32. Default 10."
                    maximum: 32
                    minimum: 1
                    type: integer
                type: object
              scaleTargetRef:
                description: |-
                  The workload to scale, in the same namespace. It can be any object with a scale subresource, such as a Deployment, a StatefulSet or a custom resource. Only the version in apiVersion can be changed. For another group, kind or name, create a new MetricAutoscaler.

                  Example: `{apiVersion: apps/v1, kind: StatefulSet, name: vernemq}`
                properties:
                  apiVersion:
                    description: >-
                      API group and version of the target, such as apps/v1. If the API server does
                      not serve this version, the operator uses another version of the group.
                    maxLength: 317
                    type: string
                    x-kubernetes-validations:
                    - message: apiVersion must be an API group and a version, such as apps/v1
                      rule: self.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[a-z]([-a-z0-9]*[a-z0-9])?$')
                  kind:
                    description: >-
                      Kind of the target, such as Deployment or StatefulSet. It must have a scale
                      subresource.
                    maxLength: 63
                    type: string
                    x-kubernetes-validations:
                    - message: kind must be the name of a kind, such as Deployment or StatefulSet
                      rule: self.matches('^[A-Za-z]([-A-Za-z0-9]*[A-Za-z0-9])?$')
                  name:
                    description: Name of the target, in the namespace of the MetricAutoscaler.
                    maxLength: 253
                    type: string
                    x-kubernetes-validations:
                    - message: "name must be the name of an object: lower case letters, digits, '-' and '.', with a letter or digit first and last"
                      rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                required:
                - apiVersion
                - kind
                - name
                type: object
                x-kubernetes-validations:
                - fieldPath: .apiVersion
                  message: >-
                    apiVersion must name the API group as well, such as apps/v1 for a Deployment or
                    a StatefulSet
                  rule: self.apiVersion.contains('/') || self.kind == 'ReplicationController'
                - fieldPath: .apiVersion
                  message: "a MetricAutoscaler cannot scale an object of metricautoscaler.dev: name the workload itself"
                  rule: "!self.apiVersion.startsWith('metricautoscaler.dev/')"
                - message: "scaleTargetRef is immutable, except for the version in apiVersion: create a new MetricAutoscaler instead"
                  rule: >-
                    self.kind == oldSelf.kind && self.name == oldSelf.name &&
                    self.apiVersion.substring(0, self.apiVersion.indexOf('/') + 1) == oldSelf.apiVersion.substring(0,
                    oldSelf.apiVersion.indexOf('/') + 1)
              schedules:
                description: |-
                  Minimums and maximums that apply during certain periods: at most 32. They need no metric. Where periods overlap, the largest minimum and the smallest maximum apply.

                  Example: `{name: office, minReplicas: 10, days: [Mon-Fri], from: "08:00", until: "18:00"}`
                items:
                  properties:
                    days:
                      description: "The days on which a period starts, such as `[Mon, Wed]`, `[Mon-Fri]` or `[1st, 15th, 28th-Last]`. A month without a 31st has no period for that day. At most 32 entries. Default: every day."
                      items:
                        maxLength: 64
                        type: string
                      maxItems: 32
                      type: array
                      nullable: true
                    except:
                      description: The dates on which no period starts, such as "2027-01-01". At most 64.
                      items:
                        maxLength: 64
                        type: string
                      maxItems: 64
                      type: array
                      nullable: true
                    from:
                      description: "The start of the period in spec.timeZone: a time of day such as \"08:00\", or for a single event a date and a time such as \"2027-03-01T09:00\"."
                      maxLength: 64
                      type: string
                    maxReplicas:
                      description: >-
                        The maximum number of replicas during the period. It overrides
                        spec.minReplicas, but cannot raise spec.maxReplicas. With 0, the target is off until the period
                        ends.
                      maximum: 2147483647
                      minimum: 0
                      type: integer
                    minReplicas:
                      description: "The minimum number of replicas during the period: from 1 to spec.maxReplicas. It applies at once, wakes a target that is scaled to zero, and overrides the maximum of another schedule. It cannot lower spec.minReplicas."
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    name:
                      description: >-
                        Name of the schedule, unique in the list. The status and the events use it. At
                        most 63 characters.
                      maxLength: 63
                      minLength: 1
                      type: string
                    until:
                      description: >-
                        The end of the period, in the same form as from. A time of day that is not
                        after from is on the next day.
                      maxLength: 64
                      type: string
                  required:
                  - from
                  - name
                  - until
                  type: object
                  x-kubernetes-validations:
                  - message: a schedule needs minReplicas, maxReplicas or both
                    rule: has(self.minReplicas) || has(self.maxReplicas)
                  - fieldPath: .minReplicas
                    message: minReplicas must not be larger than maxReplicas
                    rule: "!has(self.minReplicas) || !has(self.maxReplicas) || self.minReplicas <= self.maxReplicas"
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                nullable: true
              timeZone:
                description: >-
                  The IANA time zone, such as Europe/Berlin. Schedules require it. The forecast
                  uses it to compare the same time of day across daylight saving changes, and
                  defaults to UTC.
                maxLength: 64
                type: string
              targetCPUUtilizationPercentage:
                description: >-
                  Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                  message that shows what to write instead.
                type: integer
                minimum: -2147483648
                maximum: 2147483647
            required:
            - maxReplicas
            - scaleTargetRef
            type: object
            x-kubernetes-validations:
            - rule: "!has(self.targetCPUUtilizationPercentage)"
              messageExpression: "'write metrics: [{resource: {name: cpu, target: {averageUtilization: %d}}}] instead of targetCPUUtilizationPercentage'.format([self.targetCPUUtilizationPercentage])"
              message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
            - fieldPath: .minReplicas
              messageExpression: "'minReplicas (%d) must not be larger than maxReplicas (%d)'.format([self.minReplicas, self.maxReplicas])"
              rule: self.minReplicas <= self.maxReplicas
            - fieldPath: .fallback.minReplicas
              messageExpression: "'fallback.minReplicas (%d) must not be larger than maxReplicas (%d)'.format([self.fallback.minReplicas, self.maxReplicas])"
              rule: "!has(self.fallback) || self.fallback.minReplicas <= self.maxReplicas"
            - fieldPath: .membership
              message: "membership is only for a StatefulSet: its pods have an order, and the highest one is the member that leaves"
              rule: "!has(self.membership) || (self.scaleTargetRef.kind == 'StatefulSet' && self.scaleTargetRef.apiVersion.startsWith('apps/'))"
            - fieldPath: .minReplicas
              message: "with membership the last member cannot leave: minReplicas must be at least 1"
              rule: "!has(self.membership) || self.minReplicas > 0"
            - fieldPath: .minReplicas
              message: >-
                with minReplicas 0 a metric must be able to wake the target, or a schedule must
                have a minReplicas. Such a metric is a queue, external, object, or prometheus
                without perPod; the other types have no value without pods
              rule: >-
                self.minReplicas > 0 || has(self.queue) || (has(self.metrics) &&
                self.metrics.exists(m, has(m.external) || has(m.object) || (has(m.prometheus) &&
                !has(m.prometheus.perPod)))) || (has(self.schedules) && self.schedules.exists(s,
                has(s.minReplicas)))
            - fieldPath: .behavior.scaleUp.selectPolicy
              message: "with minReplicas 0 the target could never wake: behavior.scaleUp.selectPolicy must not be Disabled"
              rule: >-
                self.minReplicas > 0 || !has(self.behavior) || !has(self.behavior.scaleUp) ||
                !has(self.behavior.scaleUp.selectPolicy) || self.behavior.scaleUp.selectPolicy !=
                'Disabled'
            - fieldPath: .timeZone
              message: schedules need a timeZone, such as Europe/Berlin or UTC
              rule: "!has(self.schedules) || size(self.schedules) == 0 || has(self.timeZone)"
            - fieldPath: .schedules
              message: the minReplicas of a schedule must not be larger than spec.maxReplicas
              rule: "!has(self.schedules) || self.schedules.all(s, !has(s.minReplicas) || s.minReplicas <= self.maxReplicas)"
            - fieldPath: .schedules
              message: "with membership the last member cannot leave: the maxReplicas of a schedule must be at least 1"
              rule: "!has(self.schedules) || !has(self.membership) || self.schedules.all(s, !has(s.maxReplicas) || s.maxReplicas > 0)"
            - fieldPath: .busyPods
              message: >-
                busyPods cannot be combined with membership, which drains each member before
                its pod is removed
              rule: "!has(self.busyPods) || !has(self.membership)"
            - fieldPath: .ownerCheck
              message: >-
                ownerCheck cannot be Disabled with membership, because an owner that lowers the
                replicas removes members without a drain
              rule: "!has(self.ownerCheck) || self.ownerCheck != 'Disabled' || !has(self.membership)"
            - fieldPath: .rebalance
              message: >-
                rebalance requires membership, because the profile has the requests that move
                clients
              rule: "!has(self.rebalance) || has(self.membership)"
            - fieldPath: .metrics
              message: "spec.queue is a metric named queue: list at most 7 other metrics, and give none of them that name"
              rule: "!has(self.queue) || !has(self.metrics) || (size(self.metrics) < 8 && self.metrics.all(m, !has(m.name) || m.name != 'queue'))"
          status:
            description: >-
              The latest readings and decisions, what limits scaling, and when the replica
              count may change next. Only the operator writes the status.
            properties:
              activeSchedules:
                description: The minimums and maximums that schedules set now, one line each.
                items:
                  maxLength: 256
                  type: string
                maxItems: 64
                type: array
              asleepSince:
                description: >-
                  When the operator scaled the target to zero, because there was no work or
                  because of a schedule. Absent while the target has replicas, and if a user has scaled
                  it to 0, which pauses the autoscaler.
                format: date-time
                type: string
              changeLog:
                description: >-
                  The replica changes of the last three days, or about the last 700 if there were
                  more. To read them, run kubectl mas why NAME -o wide.
                properties:
                  causes:
                    description: The causes that the entries refer to by the letters a to z.
                    items:
                      maxLength: 100
                      type: string
                    maxItems: 26
                    type: array
                  entries:
                    description: >-
                      The time, the cause and the replica counts of each change. The newest is the
                      last.
                    maxLength: 5120
                    type: string
                required:
                - causes
                - entries
                type: object
              conditions:
                description: "Ready, ScalingActive, AbleToScale and ScalingLimited, each with a reason and a message. With spec.membership also MembershipHealthy and MembershipStable, and one more for each of schedules, forecast, busyPods, rebalance and maxReplicasFrom. docs/guide/operate.md explains the reasons. You can wait for a condition: kubectl wait --for=condition=Ready."
                items:
                  properties:
                    lastTransitionTime:
                      description: When the status last changed, for example from True to False.
                      format: date-time
                      type: string
                    message:
                      description: A human-readable explanation of the reason.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the spec that this condition is about.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Why the condition has this status, in one word.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    status:
                      description: Whether the condition is true.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Name of the condition. The description of `conditions` lists the names.
                      maxLength: 316
                      minLength: 1
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              currentMetrics:
                description: The last reading of each metric, in the order of the spec.
                items:
                  properties:
                    name:
                      description: Name of the metric in the spec.
                      maxLength: 63
                      minLength: 1
                      type: string
                    prediction:
                      description: "The forecast of the query's result, as a quantity: the highest total that is expected until a new pod would be Ready, including the margin. Absent if the metric has no forecast."
                      maxLength: 64
                      type: string
                    predictionError:
                      description: >-
                        The median error of the forecasts of the last two hours, as a quantity. The
                        forecast adds it as a margin.
                      maxLength: 64
                      type: string
                    proposal:
                      description: >-
                        Replicas that this metric alone recommends, without its forecast. Absent if the
                        metric could not be read.
                      format: int32
                      type: integer
                    reading:
                      description: "The quality of the reading. Fresh means that the value can be trusted. Otherwise: Stale, Missing, NotANumber, TooMany, Partial or Failed."
                      maxLength: 63
                      minLength: 1
                      type: string
                    reason:
                      description: "What is wrong with the reading or with the query. Examples: the query timed out, or the operator cannot check the age and coverage of the series."
                      maxLength: 512
                      type: string
                    since:
                      description: "Since when the reading has been in this state. For a Fresh reading: since when the data of some pods has been missing."
                      format: date-time
                      type: string
                    target:
                      description: >-
                        The target value of the metric, as a quantity. Absent if this version of the
                        operator does not know this kind of metric.
                      maxLength: 64
                      type: string
                    targetType:
                      description: |-
                        What is compared with the metric's target value.

                        Value: the query's result itself.

                        AverageValue: the result divided by the replicas. With perPod, the average of the measured pods.

                        Utilization: the pods' usage, in percent of their requests.
                      maxLength: 63
                      type: string
                    value:
                      description: >-
                        The metric's current value, as a quantity. With AverageValue it is already
                        divided by the replicas. With perPod it is the average of the measured pods. Absent
                        if there is no value.
                      maxLength: 64
                      type: string
                    type:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    resource:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    containerResource:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    pods:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    object:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    external:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                  required:
                  - name
                  - reading
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              currentReplicas:
                description: >-
                  The replica count in the spec of the target when the operator last read it.
                  Absent while the mode is Paused.
                format: int32
                type: integer
              decisions:
                description: >-
                  The last five decisions that changed something, one line each. The newest is
                  the last.
                items:
                  maxLength: 1024
                  type: string
                maxItems: 5
                type: array
              desiredReplicas:
                description: >-
                  The replica count that the operator decided on. It differs from currentReplicas
                  while a change is in progress, if a change is rejected, or if mode is DryRun.
                format: int32
                type: integer
              effectiveMode:
                description: "The mode in which the operator runs this autoscaler: spec.mode, unless the annotation metricautoscaler.dev/paused-until or the operator's flag --max-mode restricts it."
                enum:
                - Active
                - DryRun
                - Paused
                type: string
              history:
                description: >-
                  Past recommendations and changes, in a compact format. The operator restores
                  them after a restart.
                maxLength: 12288
                type: string
              idleSince:
                description: >-
                  The time since which the target has had replicas but no work. Set only if
                  minReplicas is 0.
                format: date-time
                type: string
              lastReplicas:
                description: >-
                  Replicas of the target when this status was written. After a restart, the
                  operator compares them with the target to detect a change that another writer made in
                  the meantime.
                format: int32
                type: integer
              lastScaleTime:
                description: When the operator last scaled the target.
                format: date-time
                type: string
              loweringException:
                description: >-
                  Whether the annotation metricautoscaler.dev/allow-lowering-to still allows a
                  scale-down without a drain. Absent without that annotation.
                properties:
                  expired:
                    default: false
                    description: >-
                      Whether the exception has expired. A new one needs another value, or the
                      annotation must be removed first.
                    type: boolean
                  targetGeneration:
                    description: >-
                      The generation of the StatefulSet when the annotation was set. The exception
                      expires when it changes.
                    format: int64
                    minimum: 0
                    type: integer
                  until:
                    description: When the exception expires at the latest.
                    format: date-time
                    type: string
                  value:
                    description: The value of the annotation.
                    maxLength: 63
                    type: string
                type: object
              membership:
                description: >-
                  The state that the operator keeps between membership operations. In an
                  operation, one member leaves or joins, or the other members forget a member whose pod is
                  gone. Absent without spec.membership.
                properties:
                  abortedAt:
                    description: When the last scale-down was aborted.
                    format: date-time
                    type: string
                  abortedGeneration:
                    description: >-
                      Generation of the spec when the last scale-down was aborted. After an edit of
                      the spec, the next scale-down can begin.
                    format: int64
                    type: integer
                  aborts:
                    description: >-
                      How many scale-downs in a row were aborted. After three, the operator starts no
                      more until a user edits the spec or sets the annotation
                      metricautoscaler.dev/retry.
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  agreed:
                    description: >-
                      The member count when all members last agreed on the member list. A member that
                      is being removed does not count. If the target has fewer replicas than this,
                      members were removed without a drain.
                    format: int32
                    type: integer
                  forgotten:
                    description: >-
                      The member names in the annotation metricautoscaler.dev/forget that the
                      operator has already processed. It processes each name only once. To have a member
                      forgotten again, remove its name from the annotation and add it again.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 32
                    type: array
                  goal:
                    description: The replica count that the operator is scaling to, one member at a time.
                    format: int32
                    type: integer
                  lastId:
                    description: The ID of the last operation, for the annotation metricautoscaler.dev/retry.
                    maxLength: 128
                    type: string
                  lastResult:
                    description: >-
                      When and how the last operation ended. An aborted leave stays in it for as long
                      as abortedAt is set.
                    maxLength: 1024
                    type: string
                  unrepaired:
                    description: >-
                      Ordinals of members that were forgotten while other members were down. The
                      cluster may still assign data to them, so the operator repeats the forget request
                      once no member is down.
                    items:
                      format: int32
                      type: integer
                    maxItems: 32
                    type: array
                  withdrawn:
                    description: >-
                      The ordinal of a pod that the operator added and removed again, because it
                      never joined. The next pod with this ordinal may start on its PersistentVolumeClaims.
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                type: object
              nextChangeTime:
                description: >-
                  The earliest time at which a delayed change can be made. Absent if no change is
                  delayed, or if the end of the delay is unknown.
                format: date-time
                type: string
              nextSchedule:
                description: The schedule that starts next, with its replica count and its period.
                maxLength: 256
                type: string
              notReadySince:
                description: >-
                  The time since which too few replicas have been Ready, without their number
                  rising. status.summary gives the cause. This field is absent for the first two
                  minutes.
                format: date-time
                type: string
              observedAt:
                description: >-
                  When the operator observed the state in this status. It writes the status when
                  something changes, not at every evaluation.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the spec that this status is about.
                format: int64
                type: integer
              operation:
                description: "The membership operation in progress: one member is leaving, joining or being forgotten. Absent if there is none."
                properties:
                  began:
                    description: When the operation began.
                    format: date-time
                    type: string
                  doing:
                    description: What the operator is doing and what it is waiting for, in one sentence.
                    maxLength: 1024
                    type: string
                  id:
                    description: The ID of this operation, for the annotation metricautoscaler.dev/abort.
                    maxLength: 128
                    type: string
                  kind:
                    description: Leave, Join or Forget.
                    maxLength: 63
                    type: string
                  member:
                    description: The member's name in the cluster.
                    maxLength: 1024
                    type: string
                  phase:
                    description: "The current phase: Gating, Draining, Drained, Patched, Gone, Verifying, Settling, Withdrawing, Forgetting or Aborting. docs/guide/stateful.md explains the main ones."
                    maxLength: 63
                    type: string
                  profile:
                    description: >-
                      The profile with which the operation began. The operation keeps it, even if the
                      profile is edited or the operator is upgraded.
                    maxLength: 32768
                    type: string
                  record:
                    description: >-
                      What the operator needs to continue after a crash, in a compact format. The
                      operator stores it before each request and each change of the replicas.
                    maxLength: 32768
                    type: string
                  since:
                    description: >-
                      When this phase began or, in the step `move`, when its progress was last
                      recorded.
                    format: date-time
                    type: string
                required:
                - id
                - kind
                - member
                - phase
                - record
                type: object
              operatorLease:
                description: >-
                  The Lease of the operator that wrote this status, as NAMESPACE/NAME. If that
                  Lease has no holder or has expired, the operator is not running, and this status is
                  outdated.
                maxLength: 317
                type: string
              queriesWithSeries:
                description: >-
                  The digests of the queries that have had series, if a query can return a
                  default value such as vector(0). That value causes no scale-down until a metric has had
                  series.
                maxLength: 128
                type: string
              readiness:
                description: >-
                  The peak number of Ready replicas, and since when there have been fewer, in a
                  compact format. The operator uses it to distinguish broken replicas from new ones,
                  even after a restart. Set only if a metric uses target.value.
                maxLength: 512
                type: string
              readinessLoss:
                description: >-
                  The replicas that turned unready, and their recent recoveries, in a compact
                  format. They can block a scale-down, even after a restart of the operator.
                maxLength: 256
                type: string
              rebalance:
                description: "With spec.rebalance: the times of past rebalances."
                properties:
                  lastTime:
                    description: >-
                      When the last rebalance began, if it has ended and no leave was aborted since.
                      Another one is due if this field is missing, or if a member has started since.
                    format: date-time
                    type: string
                  lastTimeAfterRestart:
                    description: >-
                      When the last rebalance began that a member's restart had caused. Restarts
                      cause at most one an hour.
                    format: date-time
                    type: string
                type: object
              replicaCap:
                description: The last result of spec.maxReplicasFrom, rounded down. Absent if no cap applies.
                maximum: 2147483647
                minimum: 0
                type: integer
              replicaCapUntil:
                description: >-
                  The time at which replicaCap ends. Set only while the query of
                  spec.maxReplicasFrom fails.
                format: date-time
                type: string
              replicasReset:
                description: The last time that another writer reset the replica count.
                properties:
                  lastTime:
                    description: When the operator found the reset.
                    format: date-time
                    type: string
                  repeatedUntil:
                    description: "If the reset followed another one: when the condition ReplicasKept ends, unless the count is reset again."
                    format: date-time
                    type: string
                  replicas:
                    description: The replica count that the other writer set.
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                type: object
              scaleDownWaitingSince:
                description: >-
                  The time since which spec.busyPods has delayed a scale-down. The longest wait
                  counts from this time.
                format: date-time
                type: string
              sources:
                description: >-
                  The sources that the queries go to, each with a checksum of its settings. When
                  they change, the stabilization windows start again. Absent if all queries go to
                  the source named default.
                items:
                  maxLength: 128
                  type: string
                maxItems: 8
                type: array
              summary:
                description: The state of the autoscaler in one sentence.
                maxLength: 1024
                type: string
              targetUID:
                description: >-
                  UID of the target that the history belongs to. If the target is deleted and
                  recreated, a new history begins.
                maxLength: 128
                type: string
              targets:
                description: >-
                  The current value and the target value of each metric, such as 173/100 (avg).
                  kubectl get shows this field as a column.
                maxLength: 512
                type: string
              currentCPUUtilizationPercentage:
                description: Only in a HorizontalPodAutoscaler. Ignored.
                x-kubernetes-preserve-unknown-fields: true
            type: object
            default:
              observedGeneration: -1
        required:
        - spec
        title: MetricAutoscaler
        type: object
    served: true
    storage: false
    subresources:
      status: {}
    deprecated: true
  - additionalPrinterColumns:
    - description: Kind of the target.
      jsonPath: .spec.scaleTargetRef.kind
      name: Kind
      type: string
    - description: Name of the target.
      jsonPath: .spec.scaleTargetRef.name
      name: Target
      type: string
    - description: >-
        The current value and the target value of each metric. (avg) means per replica
        or per pod. A metric that could not be read shows its state, such as <Missing>.
      jsonPath: .status.targets
      name: Targets
      type: string
    - description: Minimum number of replicas.
      jsonPath: .spec.minReplicas
      name: Min
      type: integer
    - description: Maximum number of replicas.
      jsonPath: .spec.maxReplicas
      name: Max
      type: integer
    - description: The replica count in the spec of the target when the operator last read it.
      jsonPath: .status.currentReplicas
      name: Replicas
      type: integer
    - description: The replica count that the operator decided on.
      jsonPath: .status.desiredReplicas
      name: Desired
      type: integer
    - description: "The mode in which the operator runs this autoscaler: spec.mode, unless the annotation metricautoscaler.dev/paused-until or the operator's flag --max-mode restricts it."
      jsonPath: .status.effectiveMode
      name: Mode
      type: string
    - description: Whether the autoscaler is working.
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: Time since the autoscaler was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: Reason of the Ready condition.
      jsonPath: .status.conditions[?(@.type=='Ready')].reason
      name: Reason
      priority: 1
      type: string
    - description: "Reason of the ScalingLimited condition: why the replica count differs from what the metrics recommend."
      jsonPath: .status.conditions[?(@.type=='ScalingLimited')].reason
      name: Limit
      priority: 1
      type: string
    - description: The latest decision, and its reasons.
      jsonPath: .status.summary
      name: Summary
      priority: 1
      type: string
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: >-
          Scales one workload based on PromQL queries, or on the metrics of a
          HorizontalPodAutoscaler.
        properties:
          spec:
            description: The workload to scale, its replica limits, and the metrics to scale on.
            properties:
              behavior:
                description: |-
                  Limits on how fast the replica count may change. The fields, bounds and defaults are those of a HorizontalPodAutoscaler (autoscaling/v2), so you can copy this section from one. Unlike there, a fraction must be written in quotes, such as "0.05".

                  Default for scaling up: at most 4 pods or 100 percent in 15 seconds, whichever is more. Default for scaling down: only after the metrics have recommended fewer replicas for 300 seconds.
                properties:
                  scaleDown:
                    description: "Rules for scaling down. Default: a stabilization window of 300 seconds, and at most 100 percent in 15 seconds."
                    properties:
                      policies:
                        description: |-
                          Limits on how much the replica count may change within a period: 1 to 16 policies. If this field is omitted, the default policies for this direction apply.

                          Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
                        items:
                          properties:
                            periodSeconds:
                              description: "Length of the period in seconds: 1 to 1800."
                              maximum: 1800
                              minimum: 1
                              type: integer
                            type:
                              description: >-
                                The unit of the value field. Pods means a number of pods. Percent means a
                                percentage of the replicas at the start of the period.
                              enum:
                              - Pods
                              - Percent
                              type: string
                            value:
                              description: "The largest change within the period, in pods or percent: at least 1."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                          required:
                          - periodSeconds
                          - type
                          - value
                          type: object
                        maxItems: 16
                        type: array
                        x-kubernetes-validations:
                        - message: "policies must hold at least one policy: leave the field out for the default, or set selectPolicy: Disabled for no change in this direction"
                          rule: size(self) > 0
                        nullable: true
                      selectPolicy:
                        description: |-
                          Which policy applies if there are several. Default Max.

                          Max: the policy that allows the largest change.

                          Min: the policy that allows the smallest change.

                          Disabled: the target never scales in this direction.
                        enum:
                        - Max
                        - Min
                        - Disabled
                        type: string
                      stabilizationWindowSeconds:
                        description: "Seconds for which past recommendations are considered: 0 to 3600. A recommendation is the number of replicas that one evaluation computed from the metrics. The target scales up only to the lowest recommendation in this window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown."
                        maximum: 3600
                        minimum: 0
                        type: integer
                      tolerance:
                        description: "How far a metric may deviate from its target value before the workload scales in this direction, as a fraction of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: \"0.05\", or write 50m. Default 0.1."
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                          rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    type: object
                    nullable: true
                  scaleUp:
                    description: "Rules for scaling up. Default: no stabilization window, and at most 4 pods or 100 percent in 15 seconds, whichever is more."
                    properties:
                      policies:
                        description: |-
                          Limits on how much the replica count may change within a period: 1 to 16 policies. If this field is omitted, the default policies for this direction apply.

                          Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
                        items:
                          properties:
                            periodSeconds:
                              description: "Length of the period in seconds: 1 to 1800."
                              maximum: 1800
                              minimum: 1
                              type: integer
                            type:
                              description: >-
                                The unit of the value field. Pods means a number of pods. Percent means a
                                percentage of the replicas at the start of the period.
                              enum:
                              - Pods
                              - Percent
                              type: string
                            value:
                              description: "The largest change within the period, in pods or percent: at least 1."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                          required:
                          - periodSeconds
                          - type
                          - value
                          type: object
                        maxItems: 16
                        type: array
                        x-kubernetes-validations:
                        - message: "policies must hold at least one policy: leave the field out for the default, or set selectPolicy: Disabled for no change in this direction"
                          rule: size(self) > 0
                        nullable: true
                      selectPolicy:
                        description: |-
                          Which policy applies if there are several. Default Max.

                          Max: the policy that allows the largest change.

                          Min: the policy that allows the smallest change.

                          Disabled: the target never scales in this direction.
                        enum:
                        - Max
                        - Min
                        - Disabled
                        type: string
                      stabilizationWindowSeconds:
                        description: "Seconds for which past recommendations are considered: 0 to 3600. A recommendation is the number of replicas that one evaluation computed from the metrics. The target scales up only to the lowest recommendation in this window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown."
                        maximum: 3600
                        minimum: 0
                        type: integer
                      tolerance:
                        description: "How far a metric may deviate from its target value before the workload scales in this direction, as a fraction of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: \"0.05\", or write 50m. Default 0.1."
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                          rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    type: object
                    nullable: true
                type: object
                nullable: true
              busyPods:
                description: "Removes idle pods first. A scale-down does not choose a pod that was busy at its last scrape, until the longest wait is over. For a Deployment, the operator needs the RBAC permission to patch pods: see docs/guide/queue-workers.md. Cannot be combined with membership."
                properties:
                  maxWaitSeconds:
                    description: "The longest time for which busy pods delay a scale-down: 0 to 86400 seconds. After it, the pods with the smallest values are removed. With 0, the operator only prefers idle pods."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  query:
                    description: |-
                      A PromQL query that returns one series for each pod, with the labels namespace and pod. A pod is idle if its value is 0. A Ready pod without a series is busy. The query goes to the source of the queue, or else to that of the first metric query, or else to the default source. 1 to 4096 characters.

                      Example: `sum by (namespace, pod) (worker_jobs_running{namespace="shop"})`
                    maxLength: 4096
                    minLength: 1
                    type: string
                required:
                - maxWaitSeconds
                - query
                type: object
                nullable: true
              cooldown:
                description: "How long to wait after each change of the replica count. Default: no cooldown."
                properties:
                  scaleDownSeconds:
                    description: "After any change of the replica count, the target does not scale down for this many seconds: 0 to 86400, default 0. Manual scaling also starts the cooldown."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  scaleToZeroSeconds:
                    description: "Seconds without work before the target is scaled to zero: 0 to 86400. Applies only with minReplicas 0. Default: 300, or the scale-down stabilization window if that is longer."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  scaleUpSeconds:
                    description: "After a scale-up, the target does not scale up again for this many seconds: 0 to 86400, default 0. Manual scaling also starts the cooldown."
                    maximum: 86400
                    minimum: 0
                    type: integer
                type: object
                nullable: true
              dataChecks:
                description: "Whether the operator probes the series behind each PromQL query before it scales: those of the metrics, the queue, busyPods and maxReplicasFrom. The dataChecks field of a metric overrides it, and explains both values. Set Disabled if the source rejects the queries of the data checks. Default Enabled."
                enum:
                - Enabled
                - Disabled
                type: string
              fallback:
                description: "A minimum number of replicas that applies when no metric has been readable for some time. Default: none, so the target keeps its current replicas."
                properties:
                  afterSeconds:
                    description: "Seconds without any readable metric after which the fallback applies: 1 to 86400."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  minReplicas:
                    description: "The minimum number of replicas while the fallback applies: 1 to maxReplicas. A target with more replicas keeps them."
                    maximum: 2147483647
                    minimum: 1
                    type: integer
                required:
                - afterSeconds
                - minReplicas
                type: object
                nullable: true
              forecast:
                description: >-
                  Adds replicas before a load that repeats daily, so that they are Ready when it
                  arrives. The forecast uses the last seven days of each query that has
                  target.averageValue, and neither perPod nor series. It never lowers the replica count. Use
                  kubectl mas replay --suggest to find out whether it suits your load.
                properties:
                  readyAfterSeconds:
                    description: >-
                      Seconds from a scale-up until the new pod is Ready, including a new node if one
                      is usually needed. From 0 to 3600. The minimum of each schedule also starts this
                      much earlier.
                    maximum: 3600
                    minimum: 0
                    type: integer
                required:
                - readyAfterSeconds
                type: object
                nullable: true
              intervalSeconds:
                default: 15
                description: "Seconds between evaluations: 1 to 3600, default 15. The operator raises a shorter interval to its own minimum (--min-interval, 5 seconds by default), and reports that in the status. An interval shorter than the scrape interval of the metrics has no advantage."
                maximum: 3600
                minimum: 1
                type: integer
              maxReplicas:
                description: The maximum number of replicas. Must be at least minReplicas.
                maximum: 2147483647
                minimum: 1
                type: integer
                x-kubernetes-validations:
                - message: "maxReplicas must be at least 1: to stop the workload, run kubectl scale --replicas=0 on it, which pauses the autoscaler"
                  rule: self != 0
              maxReplicasFrom:
                description: >-
                  Caps what the metrics and the forecast recommend, for example at the number of
                  Kafka partitions. The cap applies before the stabilization window, and never goes
                  below minReplicas or a scheduled minimum.
                properties:
                  query:
                    description: |-
                      A PromQL query that returns one number, which is rounded down. An empty result means no cap. If the query fails, the last cap stays for five minutes. The query goes to the source of the queue, or else to that of the first metric query, or else to the default source. 1 to 4096 characters.

                      Example: `max(kafka_topic_partitions{namespace="shop",topic="orders"})`
                    maxLength: 4096
                    minLength: 1
                    type: string
                required:
                - query
                type: object
                nullable: true
              membership:
                description: |-
                  Scales a StatefulSet whose pods are members of a cluster, such as brokers, by one member at a time. A member leaves the cluster before its pod is removed. A new member joins the cluster before the next pod is added. Default: none, so the replica count is changed in one step.

                  Editing this field aborts a leave or join that is in progress, if that is still possible.

                  Example: `{profileName: vernemq}`
                properties:
                  profileName:
                    description: >-
                      Name of the MembershipProfile, which describes how members of this kind of
                      cluster leave and join. The profiles vernemq, etcd, rabbitmq, elasticsearch and
                      opensearch are built in. A MembershipProfile object with the same name replaces a
                      built-in profile.
                    maxLength: 253
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: "profileName must be the name of a MembershipProfile: lower case letters, digits, '-' and '.', with a letter or digit first and last"
                      rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                required:
                - profileName
                type: object
                nullable: true
              metrics:
                description: |-
                  The metrics to scale on: at most 8. Each metric recommends a number of replicas, and the largest recommendation wins. While a metric cannot be read, the target can scale up but not down. whenMissing and whenNaN can change this. Default, unless queue is set or minReplicas is 0: the CPU of the pods, at 80 percent of what they request.

                  The metrics of a HorizontalPodAutoscaler (autoscaling/v2) can be pasted. Example, 60 percent of the CPU that the pods request: `{resource: {name: cpu, target: {averageUtilization: 60}}}`

                  Example, 100 messages per second for each replica: `{name: publish-rate, prometheus: {query: 'sum(rate(vernemq_mqtt_publish_received{namespace="messaging"}[4m]))'}, target: {averageValue: 100}}`
                items:
                  properties:
                    activationValue:
                      description: >-
                        The threshold for scaling from zero. It applies only if minReplicas is 0. The
                        target stays at zero while this metric is at or below the threshold, and scales up
                        when the metric is above it. The threshold is compared with the whole result,
                        not with an average. A quantity of 0 or above. Default 0.
                      maxLength: 32
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                        rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    containerResource:
                      description: |-
                        CPU or memory of one container in each pod, from metrics-server.

                        Example: `{name: cpu, container: app, target: {averageUtilization: 60}}`
                      properties:
                        container:
                          description: Name of the container.
                          maxLength: 63
                          minLength: 1
                          type: string
                        name:
                          description: "Name of the resource: cpu or memory."
                          maxLength: 253
                          minLength: 1
                          type: string
                        target:
                          description: The target usage of the containers.
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                          oneOf:
                          - required:
                            - averageUtilization
                          - required:
                            - averageValue
                          nullable: true
                        targetAverageUtilization:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: integer
                          minimum: -2147483648
                          maximum: 2147483647
                        targetAverageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                      required:
                      - container
                      - name
                      type: object
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.target) && !has(self.targetAverageUtilization) &&
                          !has(self.targetAverageValue)
                        messageExpression: "has(self.targetAverageUtilization) ? 'write target: {averageUtilization: %d} instead of targetAverageUtilization'.format([self.targetAverageUtilization]) : has(self.targetAverageValue) ? 'write target: {averageValue: %s} instead of targetAverageValue'.format([self.targetAverageValue]) : 'needs a target, such as target: {averageUtilization: 60}'"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    dataChecks:
                      description: |-
                        Whether the operator probes the series behind a PromQL query before it scales. Default: spec.dataChecks, or else Enabled.

                        Enabled: stale or lost data does not scale the target down, and series that have ended do not scale it up.

                        Disabled: the operator sends no probes, and scales on the query's result. whenMissing and whenNaN apply at once. The operator assumes that the metric can scale the target up from zero. A failed query, or a response with a warning, still blocks scaling down.
                      enum:
                      - Enabled
                      - Disabled
                      type: string
                    external:
                      description: |-
                        A metric of something outside the cluster, such as a queue, from an adapter of the external metrics API.

                        Example: `{metric: {name: queue-length, selector: {matchLabels: {queue: orders}}}, target: {averageValue: 30}}`
                      properties:
                        metric:
                          description: The metric's name and selector.
                          properties:
                            name:
                              description: Name of the metric.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must not contain '/' or '%', and must not be '.' or '..'
                                rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                            selector:
                              description: "A label selector for the metric's series. Default: all series."
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  items:
                                    properties:
                                      key:
                                        description: The label.
                                        maxLength: 253
                                        type: string
                                      operator:
                                        description: How the label's value is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        type: string
                                      values:
                                        description: Values, for In and NotIn.
                                        items:
                                          maxLength: 253
                                          type: string
                                        maxItems: 16
                                        type: array
                                        nullable: true
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                                matchLabels:
                                  additionalProperties:
                                    maxLength: 253
                                    type: string
                                  description: Labels with the value that they must have.
                                  maxProperties: 16
                                  type: object
                                  nullable: true
                              type: object
                              nullable: true
                          required:
                          - name
                          type: object
                          nullable: true
                        target:
                          description: "The target value for the sum of the metric's values: value (in total) or averageValue (for each replica)."
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                          oneOf:
                          - required:
                            - averageValue
                          - required:
                            - value
                          nullable: true
                        metricName:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: string
                          maxLength: 253
                        metricSelector:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                        targetAverageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                        targetValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                      not:
                        anyOf:
                        - required:
                          - targetAverageValue
                        - required:
                          - targetValue
                        not:
                          required:
                          - metricName
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.metric) && has(self.target) && !has(self.metricName) &&
                          !has(self.metricSelector)
                        messageExpression: "'write metric: {name: %s%s} and target: {averageValue: ...} or target: {value: ...}; metricName, metricSelector, targetAverageValue and targetValue are older names'.format([has(self.metricName) ? self.metricName : '...', has(self.metricSelector) ? ', selector: ...' : ''])"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    maxSampleAgeSeconds:
                      description: "The maximum age of a sample from metrics-server or an adapter, in seconds: 1 to 86400. An older sample is ignored. Default: 180 for CPU and memory, 600 for the others. For a query, set this field inside prometheus."
                      maximum: 86400
                      minimum: 1
                      type: integer
                    name:
                      description: "Name of the metric, unique in the list. The status, the events and the operator's own metrics use it. A DNS label of at most 63 characters, such as publish-rate. Default: derived from the source, such as cpu."
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    object:
                      description: >-
                        A metric of one other object, such as an Ingress, from an adapter of the custom
                        metrics API.
                      properties:
                        describedObject:
                          description: The object that the metric describes, in the same namespace.
                          properties:
                            apiVersion:
                              description: API group and version of the object, such as networking.k8s.io/v1. Default v1.
                              maxLength: 317
                              type: string
                            kind:
                              description: Kind of the object, such as Ingress.
                              maxLength: 63
                              minLength: 1
                              type: string
                            name:
                              description: Name of the object.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must not contain '/' or '%', and must not be '.' or '..'
                                rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                          required:
                          - kind
                          - name
                          type: object
                          nullable: true
                        metric:
                          description: The metric's name and selector.
                          properties:
                            name:
                              description: Name of the metric.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must not contain '/' or '%', and must not be '.' or '..'
                                rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                            selector:
                              description: "A label selector for the metric's series. Default: all series."
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  items:
                                    properties:
                                      key:
                                        description: The label.
                                        maxLength: 253
                                        type: string
                                      operator:
                                        description: How the label's value is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        type: string
                                      values:
                                        description: Values, for In and NotIn.
                                        items:
                                          maxLength: 253
                                          type: string
                                        maxItems: 16
                                        type: array
                                        nullable: true
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                                matchLabels:
                                  additionalProperties:
                                    maxLength: 253
                                    type: string
                                  description: Labels with the value that they must have.
                                  maxProperties: 16
                                  type: object
                                  nullable: true
                              type: object
                              nullable: true
                          required:
                          - name
                          type: object
                          nullable: true
                        target:
                          description: "The target value: value (in total) or averageValue (for each replica)."
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^0$|^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            apiVersion:
                              description: >-
                                Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                                message that shows what to write instead.
                              type: string
                              maxLength: 253
                            kind:
                              description: >-
                                Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                                message that shows what to write instead.
                              type: string
                              maxLength: 253
                            name:
                              description: >-
                                Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                                message that shows what to write instead.
                              type: string
                              maxLength: 253
                          type: object
                          anyOf:
                          - required:
                            - averageValue
                          - required:
                            - value
                          - required:
                            - kind
                          nullable: true
                        metricName:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: string
                          maxLength: 253
                        selector:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                        averageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                        targetValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                      not:
                        anyOf:
                        - required:
                          - averageValue
                        - required:
                          - targetValue
                        not:
                          required:
                          - metricName
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.describedObject) && has(self.metric) && has(self.target) &&
                          !has(self.target.kind) && !has(self.metricName) && !has(self.selector)
                        messageExpression: "'write describedObject: {apiVersion: ..., kind: ..., name: ...}, metric: {name: %s%s} and target: {value: ...}; target for the object, metricName, selector and targetValue are older names'.format([has(self.metricName) ? self.metricName : '...', has(self.selector) ? ', selector: ...' : ''])"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    pods:
                      description: |-
                        A metric of each pod, from an adapter of the custom metrics API, such as prometheus-adapter.

                        Example: `{metric: {name: requests-per-second}, target: {averageValue: 100}}`
                      properties:
                        metric:
                          description: The metric's name and selector.
                          properties:
                            name:
                              description: Name of the metric.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must not contain '/' or '%', and must not be '.' or '..'
                                rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                            selector:
                              description: "A label selector for the metric's series. Default: all series."
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  items:
                                    properties:
                                      key:
                                        description: The label.
                                        maxLength: 253
                                        type: string
                                      operator:
                                        description: How the label's value is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        type: string
                                      values:
                                        description: Values, for In and NotIn.
                                        items:
                                          maxLength: 253
                                          type: string
                                        maxItems: 16
                                        type: array
                                        nullable: true
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                                matchLabels:
                                  additionalProperties:
                                    maxLength: 253
                                    type: string
                                  description: Labels with the value that they must have.
                                  maxProperties: 16
                                  type: object
                                  nullable: true
                              type: object
                              nullable: true
                          required:
                          - name
                          type: object
                          nullable: true
                        target:
                          description: "The target value for each pod: set averageValue."
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                          oneOf:
                          - required:
                            - averageValue
                          nullable: true
                        metricName:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: string
                          maxLength: 253
                        selector:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                        targetAverageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                      not:
                        anyOf:
                        - required:
                          - targetAverageValue
                        not:
                          required:
                          - metricName
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.metric) && has(self.target) && !has(self.metricName) &&
                          !has(self.selector)
                        messageExpression: "'write metric: {name: %s%s} and target: {averageValue: ...}; metricName, selector and targetAverageValue are older names'.format([has(self.metricName) ? self.metricName : '...', has(self.selector) ? ', selector: ...' : ''])"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    prometheus:
                      description: A PromQL query. Set target next to prometheus, not inside it.
                      properties:
                        lookBackSeconds:
                          description: "How far the query looks back, in seconds: 1 to 86400. Set it only if the query uses a recording rule, because a recording rule hides its range. Default: the longest range in the query, plus the range of a subquery around it. A selector without a range counts as 300. Offsets do not count."
                          maximum: 86400
                          minimum: 1
                          type: integer
                        maxSampleAgeSeconds:
                          description: "The maximum age of the newest sample that the query reads, in seconds: 1 to 86400. The operator checks it before it scales the target. If the sample is older, the reading is Stale and scales neither up nor down. A few scrape intervals are a good choice. Default: the longest range in the query, where a selector without a range counts as 300, or lookBackSeconds if that is more."
                          maximum: 86400
                          minimum: 1
                          type: integer
                        perPod:
                          description: |-
                            Set this if the query returns one series for each pod. Two labels of each series identify the pod. Without perPod, the result must be one number.

                            Pods of other workloads are ignored. For a pod that has not started or has no series, the operator assumes the value that makes the change of the replica count smaller. For a scale-down, a pod that is younger than the range of the query counts as if its value were exactly averageValue.

                            The range of a rate needs four scrapes if the series are pushed or come from cAdvisor.

                            Example of a query: `sum by (namespace, pod) (rate(http_requests_total{namespace="shop"}[2m]))`
                          properties:
                            namespaceLabel:
                              description: "Label with the namespace of the pod. It is needed because StatefulSets in different namespaces can have pods with the same name. Default: namespace."
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: "must be the name of a Prometheus label, such as pod or k8s.pod.name: not empty, and without spaces"
                                rule: self.matches('^[^\\x00-\\x20\\x7f]+$')
                            podLabel:
                              description: "Label with the name of the pod. Default: pod. A name such as k8s.pod.name needs Prometheus 3."
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: "must be the name of a Prometheus label, such as pod or k8s.pod.name: not empty, and without spaces"
                                rule: self.matches('^[^\\x00-\\x20\\x7f]+$')
                          type: object
                        query:
                          description: |-
                            The query: 1 to 4096 characters, and at most 4096 bytes. The result must be one number: a scalar or one series. If there are several series, aggregate them with sum, max or avg, or set perPod. A counter needs a rate, whose range must cover two scrapes, and should cover four. `[2m]` works if Prometheus scrapes at least once a minute.

                            Example: `sum(rate(http_requests_total{namespace="shop",service="cart"}[2m]))`
                          maxLength: 4096
                          minLength: 1
                          type: string
                        series:
                          additionalProperties:
                            maxLength: 1024
                            type: string
                          description: |-
                            Labels that select one series from a result that has many. All autoscalers with the same query then share one request. They also share the checks of the data's age and coverage. Without this field, the query must return one series.

                            Example, for `sum by (namespace, service) (rate(http_requests_total[2m]))`: `{namespace: shop, service: cart}`
                          maxProperties: 16
                          type: object
                          nullable: true
                        source:
                          description: "Name of the source to query, such as team-a. The administrator defines the sources, and which namespaces may use each. Without this field, the operator queries the source named default: the Prometheus that it was installed with."
                          maxLength: 63
                          type: string
                          x-kubernetes-validations:
                          - message: >-
                              must be the name that the administrator has given a source, such as team-a, and
                              not a URL
                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      required:
                      - query
                      type: object
                      x-kubernetes-validations:
                      - message: "set series or perPod, not both: perPod picks the series of the target's pods by itself"
                        rule: "!has(self.series) || size(self.series) == 0 || !has(self.perPod)"
                      nullable: true
                    resource:
                      description: |-
                        CPU or memory of the pods, from metrics-server. averageUtilization compares their usage with their requests. averageValue compares their average usage with a quantity.

                        Example: `{name: cpu, target: {averageUtilization: 60}}`
                      properties:
                        name:
                          description: "Name of the resource: cpu or memory."
                          maxLength: 253
                          minLength: 1
                          type: string
                        target:
                          description: The target usage of the pods.
                          properties:
                            averageUtilization:
                              description: "The target usage, in percent of the pods' total requests: at least 1. Only for resource and containerResource. Every container needs a request."
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            averageValue:
                              description: "The target value for each pod. For object and external, it is compared with the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "The type of the target value. Optional. It matters only if an object metric sets both value and averageValue: the type then says which one applies."
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                              type: string
                            value:
                              description: "The target value for the metric as a whole, regardless of the number of replicas. Only for object and external metrics. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                          oneOf:
                          - required:
                            - averageUtilization
                          - required:
                            - averageValue
                          nullable: true
                        targetAverageUtilization:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          type: integer
                          minimum: -2147483648
                          maximum: 2147483647
                        targetAverageValue:
                          description: >-
                            Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                            message that shows what to write instead.
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.target) && !has(self.targetAverageUtilization) &&
                          !has(self.targetAverageValue)
                        messageExpression: "has(self.targetAverageUtilization) ? 'write target: {averageUtilization: %d} instead of targetAverageUtilization'.format([self.targetAverageUtilization]) : has(self.targetAverageValue) ? 'write target: {averageValue: %s} instead of targetAverageValue'.format([self.targetAverageValue]) : 'needs a target, such as target: {averageUtilization: 60}'"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                      nullable: true
                    target:
                      description: >-
                        The target value for the result of the PromQL query. Set exactly one of value
                        and averageValue. Other types of metric have their own, nested target field.
                      properties:
                        averageValue:
                          description: |-
                            The target value for the query's result divided by the number of replicas: replicas = result / averageValue, rounded up. Use it for totals, such as the requests per second of the whole workload or the length of a queue. With prometheus.perPod, it is the target value for the average of the pods.

                            A quantity above 0: 100, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: "must be a quantity above 0 and at most 1E, such as 100, 1e3, 60m or 2Gi (quote fractions: \"0.5\")"
                            rule: "type(self) == int ? self > 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) > 0 && !amount.isGreaterThan(quantity('1E')))"
                        value:
                          description: |-
                            The target value for the query's result itself: the replica count is multiplied by result / value. Use it for results that fall when there are more replicas, such as a latency or a utilization. Use averageValue for a total, such as the length of a queue. Otherwise the replica count would keep growing until it reaches maxReplicas.

                            A quantity above 0: 20, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: "must be a quantity above 0 and at most 1E, such as 100, 1e3, 60m or 2Gi (quote fractions: \"0.5\")"
                            rule: "type(self) == int ? self > 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) > 0 && !amount.isGreaterThan(quantity('1E')))"
                      type: object
                      x-kubernetes-validations:
                      - message: >-
                          set exactly one of value (the query's result itself) and averageValue (the
                          result divided by the replicas)
                        rule: has(self.value) != has(self.averageValue)
                      nullable: true
                    type:
                      description: >-
                        The type of the source, as in a HorizontalPodAutoscaler. Optional. It must
                        match the field that is set, such as resource.
                      enum:
                      - Prometheus
                      - Resource
                      - ContainerResource
                      - Pods
                      - Object
                      - External
                      type: string
                    whenMissing:
                      description: |-
                        How to treat an empty result: no series, or no sample. Default Hold. If the field is not set, the 0 of `... or vector(0)` counts as Zero once a metric has had series, and a 0 from an adapter means that there is no work.

                        Hold: the load is unknown, so the target does not scale down, and a sleeping one gets one replica after five minutes. If you set Hold explicitly, a 0 from an adapter also keeps the last replica.

                        Zero: there is no load. For a query, this applies once Prometheus has been scraping for the query's whole lookback (see lookBackSeconds). The operator checks the up series for that. Zero does not apply while a scrape target that supplied the query's series is down, or while a pod that supplies them is not scraped. Do not use Zero if several scrapers write into one store (Mimir, Thanos): a scraper that stops looks like no load.

                        Ignore: the decision is made without this metric.
                      enum:
                      - Hold
                      - Zero
                      - Ignore
                      type: string
                    whenNaN:
                      description: |-
                        How to treat a result of NaN (such as 0/0 for a ratio without load) or -Inf. Default Hold. +Inf always counts as load: it blocks scaling down, and keeps the last replica.

                        Hold: the load is unknown, so the target does not scale down.

                        Zero: there is no load. This has the same conditions as whenMissing: Zero, with one exception. If every selector of the query has fresh series, no up series is needed.
                      enum:
                      - Hold
                      - Zero
                      type: string
                  type: object
                  x-kubernetes-validations:
                  - message: >-
                      a metric needs exactly one of prometheus, resource, containerResource, pods,
                      object or external
                    rule: "[has(self.prometheus), has(self.resource), has(self.containerResource), has(self.pods), has(self.object), has(self.external)].filter(is, is).size() == 1"
                  - fieldPath: .type
                    message: "type does not match the field that is set: leave type out, or make the two agree"
                    rule: "!has(self.type) || (self.type == 'Prometheus' ? has(self.prometheus) : self.type == 'Resource' ? has(self.resource) : self.type == 'ContainerResource' ? has(self.containerResource) : self.type == 'Pods' ? has(self.pods) : self.type == 'Object' ? has(self.object) : has(self.external))"
                  - message: >-
                      put target beside prometheus; for other types of metric put it inside, as in
                      resource.target
                    rule: has(self.prometheus) == has(self.target)
                  - message: "with perPod, set target.averageValue: the target value for each pod"
                    rule: "!has(self.prometheus) || !has(self.prometheus.perPod) || !has(self.target) || has(self.target.averageValue)"
                  - fieldPath: .maxSampleAgeSeconds
                    message: for a query, put maxSampleAgeSeconds inside prometheus
                    rule: "!has(self.prometheus) || !has(self.maxSampleAgeSeconds)"
                  - fieldPath: .activationValue
                    message: "a per-pod metric cannot wake a target: activationValue is for external, object and queries without perPod"
                    rule: "!has(self.activationValue) || has(self.external) || has(self.object) || (has(self.prometheus) && !has(self.prometheus.perPod))"
                  - fieldPath: .dataChecks
                    message: dataChecks is only for a PromQL query
                    rule: "!has(self.dataChecks) || has(self.prometheus)"
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: each name must be unique in the list
                  rule: self.all(a, !has(a.name) || self.exists_one(b, has(b.name) && b.name == a.name))
                nullable: true
              minReplicas:
                default: 1
                description: |-
                  The minimum number of replicas. Default 1.

                  0: the target is scaled to zero while there is no work, and scales up when a metric is above its activationValue. This needs a queue, or a metric that has a value without pods: external, object, or a PromQL query about something other than the target's own pods. Nothing buffers requests meanwhile, so use it for queue consumers and the like.

                  Without such a metric, a schedule must have a minReplicas. The target is then at 0 while no scheduled minimum applies.

                  If a user scales the target to 0, the autoscaler pauses and leaves the target at 0.
                maximum: 2147483647
                minimum: 0
                type: integer
              mode:
                default: Active
                description: |-
                  What the operator does with its decisions. Default Active.

                  Active: the operator scales the target.

                  DryRun: the operator computes the desired replicas from the target's actual replicas, and reports them in the status. It never writes to the target. Use this mode to compare with another autoscaler that is active.

                  Paused: the operator reads no metrics and makes no decisions. The target keeps its replicas.
                enum:
                - Active
                - DryRun
                - Paused
                type: string
              ownerCheck:
                description: >-
                  Whether the operator leaves the target alone if another controller owns it and
                  has set its replica count. Set Disabled if that owner sets only the initial
                  count, as Flagger does with an autoscalerRef. If the owner keeps reverting the
                  operator's changes, the operator reports Contended, and only scales up. Default Enabled.
                enum:
                - Enabled
                - Disabled
                type: string
              queue:
                description: "Sizes a pool of queue workers from its work: the jobs in progress, plus enough slots to clear the backlog in drainSeconds. Set waiting, and either running, or arrivals and jobSeconds. Each query must return one number, and has 1 to 4096 characters. The result is a metric named queue. See docs/guide/queue-workers.md."
                properties:
                  activationValue:
                    description: >-
                      The threshold for scaling from zero. It applies only if minReplicas is 0. The
                      target stays at zero until more jobs than this wait. A quantity of 0 or above.
                      Default 0.
                    maxLength: 32
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                      rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                  arrivals:
                    description: |-
                      A PromQL query for the jobs that arrive per second. Use it in place of running if the workers prefetch jobs, or do not report the jobs in progress.

                      Example: `sum(rate(kafka_topic_partition_current_offset{namespace="shop",topic="orders"}[2m]))`
                    maxLength: 4096
                    minLength: 1
                    type: string
                  completed:
                    description: >-
                      A PromQL query for the jobs that end per second, including failed ones. The
                      duration of a job is running divided by completed. Leave it out if jobs take longer
                      than drainSeconds. An empty result counts as 0.
                    maxLength: 4096
                    minLength: 1
                    type: string
                  dataChecks:
                    description: "Whether the operator probes the series behind these queries before it scales, as for a metric. Default: spec.dataChecks, or else Enabled."
                    enum:
                    - Enabled
                    - Disabled
                    type: string
                  drainSeconds:
                    description: "The time in which a backlog should be cleared: 1 to 86400 seconds. Default 60. A job can wait longer, for example while a pod starts."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  jobSeconds:
                    description: "The mean duration of a job while none can be measured, in seconds: above 0, and at most 86400. A number such as 0.2, not a quantity. Required with arrivals. Without any duration, each waiting job gets a slot."
                    exclusiveMinimum: true
                    maximum: 86400
                    minimum: 0
                    type: number
                  jobSecondsFrom:
                    description: >-
                      A PromQL query for the mean duration of a job in seconds. Only with arrivals.
                      jobSeconds applies while the result is empty, NaN or 0.
                    maxLength: 4096
                    minLength: 1
                    type: string
                  jobsPerReplica:
                    description: "The number of jobs that one replica runs at once: 1 to 1000000. Default 1."
                    maximum: 1000000
                    minimum: 1
                    type: integer
                  running:
                    description: |-
                      A PromQL query for the number of jobs in progress, without prefetched jobs. For jobs that are shorter than the scrape interval, average it. An empty result counts as 0 only while the target has 0 replicas.

                      Example: `avg_over_time(sum(rq_jobs{namespace="shop",status="started"})[2m:15s])`
                    maxLength: 4096
                    minLength: 1
                    type: string
                  source:
                    description: "Name of the source that receives these queries, and those of busyPods and maxReplicasFrom. Default: the source named default."
                    maxLength: 63
                    type: string
                    x-kubernetes-validations:
                    - message: >-
                        must be the name that the administrator has given a source, such as team-a, and
                        not a URL
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  waiting:
                    description: |-
                      A PromQL query for the number of jobs that wait. With arrivals, it must include the jobs that workers have fetched but not finished.

                      Example: `sum(redis_key_size{namespace="shop",key="celery"})`
                    maxLength: 4096
                    minLength: 1
                    type: string
                  whenMissing:
                    description: How to treat an empty result of waiting, as for a metric. Default Hold.
                    enum:
                    - Hold
                    - Zero
                    - Ignore
                    type: string
                required:
                - waiting
                type: object
                x-kubernetes-validations:
                - message: "a queue has one of two forms: waiting and running, optionally with completed and jobSeconds; or waiting, arrivals and jobSeconds, optionally with jobSecondsFrom"
                  rule: "has(self.running) ? !has(self.arrivals) && !has(self.jobSecondsFrom) : has(self.arrivals) && has(self.jobSeconds) && !has(self.completed)"
                nullable: true
              readyPolicy:
                description: >-
                  Whether the Ready condition requires a usable metric. Helm 4 and Flux wait for
                  that condition. So with RequireMetrics, a Prometheus outage or a new service
                  without series fails the application's release. Scaling is the same with both values.
                  Default IgnoreMetrics.
                enum:
                - RequireMetrics
                - IgnoreMetrics
                type: string
              rebalance:
                description: "Spreads connected clients over the members, once after a scale-up, a restart or an aborted leave, and when the field is added. The operator disconnects clients of the fullest member until every member has 0.5 to 1.2 times the mean number of connections. The clients must reconnect by themselves, and in MQTT each disconnect publishes the client's last will. Requires membership, with a profile that has rebalance requests, such as vernemq. See docs/guide/stateful.md. Default: only the clients of a leaving member are moved."
                properties:
                  clientsPerSecond:
                    default: 10
                    description: "The largest number of clients that the operator disconnects in a second: 1 to 32. Default 10."
                    maximum: 32
                    minimum: 1
                    type: integer
                type: object
              scaleTargetRef:
                description: |-
                  The workload to scale, in the same namespace. It can be any object with a scale subresource, such as a Deployment, a StatefulSet or a custom resource. Only the version in apiVersion can be changed. For another group, kind or name, create a new MetricAutoscaler.

                  Example: `{apiVersion: apps/v1, kind: StatefulSet, name: vernemq}`
                properties:
                  apiVersion:
                    description: >-
                      API group and version of the target, such as apps/v1. If the API server does
                      not serve this version, the operator uses another version of the group.
                    maxLength: 317
                    type: string
                    x-kubernetes-validations:
                    - message: apiVersion must be an API group and a version, such as apps/v1
                      rule: self.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[a-z]([-a-z0-9]*[a-z0-9])?$')
                  kind:
                    description: >-
                      Kind of the target, such as Deployment or StatefulSet. It must have a scale
                      subresource.
                    maxLength: 63
                    type: string
                    x-kubernetes-validations:
                    - message: kind must be the name of a kind, such as Deployment or StatefulSet
                      rule: self.matches('^[A-Za-z]([-A-Za-z0-9]*[A-Za-z0-9])?$')
                  name:
                    description: Name of the target, in the namespace of the MetricAutoscaler.
                    maxLength: 253
                    type: string
                    x-kubernetes-validations:
                    - message: "name must be the name of an object: lower case letters, digits, '-' and '.', with a letter or digit first and last"
                      rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                required:
                - apiVersion
                - kind
                - name
                type: object
                x-kubernetes-validations:
                - fieldPath: .apiVersion
                  message: >-
                    apiVersion must name the API group as well, such as apps/v1 for a Deployment or
                    a StatefulSet
                  rule: self.apiVersion.contains('/') || self.kind == 'ReplicationController'
                - fieldPath: .apiVersion
                  message: "a MetricAutoscaler cannot scale an object of metricautoscaler.dev: name the workload itself"
                  rule: "!self.apiVersion.startsWith('metricautoscaler.dev/')"
                - message: "scaleTargetRef is immutable, except for the version in apiVersion: create a new MetricAutoscaler instead"
                  rule: >-
                    self.kind == oldSelf.kind && self.name == oldSelf.name &&
                    self.apiVersion.substring(0, self.apiVersion.indexOf('/') + 1) == oldSelf.apiVersion.substring(0,
                    oldSelf.apiVersion.indexOf('/') + 1)
              schedules:
                description: |-
                  Minimums and maximums that apply during certain periods: at most 32. They need no metric. Where periods overlap, the largest minimum and the smallest maximum apply.

                  Example: `{name: office, minReplicas: 10, days: [Mon-Fri], from: "08:00", until: "18:00"}`
                items:
                  properties:
                    days:
                      description: "The days on which a period starts, such as `[Mon, Wed]`, `[Mon-Fri]` or `[1st, 15th, 28th-Last]`. A month without a 31st has no period for that day. At most 32 entries. Default: every day."
                      items:
                        maxLength: 64
                        type: string
                      maxItems: 32
                      type: array
                      nullable: true
                    except:
                      description: The dates on which no period starts, such as "2027-01-01". At most 64.
                      items:
                        maxLength: 64
                        type: string
                      maxItems: 64
                      type: array
                      nullable: true
                    from:
                      description: "The start of the period in spec.timeZone: a time of day such as \"08:00\", or for a single event a date and a time such as \"2027-03-01T09:00\"."
                      maxLength: 64
                      type: string
                    maxReplicas:
                      description: >-
                        The maximum number of replicas during the period. It overrides
                        spec.minReplicas, but cannot raise spec.maxReplicas. With 0, the target is off until the period
                        ends.
                      maximum: 2147483647
                      minimum: 0
                      type: integer
                    minReplicas:
                      description: "The minimum number of replicas during the period: from 1 to spec.maxReplicas. It applies at once, wakes a target that is scaled to zero, and overrides the maximum of another schedule. It cannot lower spec.minReplicas."
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    name:
                      description: >-
                        Name of the schedule, unique in the list. The status and the events use it. At
                        most 63 characters.
                      maxLength: 63
                      minLength: 1
                      type: string
                    until:
                      description: >-
                        The end of the period, in the same form as from. A time of day that is not
                        after from is on the next day.
                      maxLength: 64
                      type: string
                  required:
                  - from
                  - name
                  - until
                  type: object
                  x-kubernetes-validations:
                  - message: a schedule needs minReplicas, maxReplicas or both
                    rule: has(self.minReplicas) || has(self.maxReplicas)
                  - fieldPath: .minReplicas
                    message: minReplicas must not be larger than maxReplicas
                    rule: "!has(self.minReplicas) || !has(self.maxReplicas) || self.minReplicas <= self.maxReplicas"
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                nullable: true
              timeZone:
                description: >-
                  The IANA time zone, such as Europe/Berlin. Schedules require it. The forecast
                  uses it to compare the same time of day across daylight saving changes, and
                  defaults to UTC.
                maxLength: 64
                type: string
              targetCPUUtilizationPercentage:
                description: >-
                  Only in a HorizontalPodAutoscaler. An obsolete field. It is rejected with a
                  message that shows what to write instead.
                type: integer
                minimum: -2147483648
                maximum: 2147483647
            required:
            - maxReplicas
            - scaleTargetRef
            type: object
            x-kubernetes-validations:
            - rule: "!has(self.targetCPUUtilizationPercentage)"
              messageExpression: "'write metrics: [{resource: {name: cpu, target: {averageUtilization: %d}}}] instead of targetCPUUtilizationPercentage'.format([self.targetCPUUtilizationPercentage])"
              message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
            - fieldPath: .minReplicas
              messageExpression: "'minReplicas (%d) must not be larger than maxReplicas (%d)'.format([self.minReplicas, self.maxReplicas])"
              rule: self.minReplicas <= self.maxReplicas
            - fieldPath: .fallback.minReplicas
              messageExpression: "'fallback.minReplicas (%d) must not be larger than maxReplicas (%d)'.format([self.fallback.minReplicas, self.maxReplicas])"
              rule: "!has(self.fallback) || self.fallback.minReplicas <= self.maxReplicas"
            - fieldPath: .membership
              message: "membership is only for a StatefulSet: its pods have an order, and the highest one is the member that leaves"
              rule: "!has(self.membership) || (self.scaleTargetRef.kind == 'StatefulSet' && self.scaleTargetRef.apiVersion.startsWith('apps/'))"
            - fieldPath: .minReplicas
              message: "with membership the last member cannot leave: minReplicas must be at least 1"
              rule: "!has(self.membership) || self.minReplicas > 0"
            - fieldPath: .minReplicas
              message: >-
                with minReplicas 0 a metric must be able to wake the target, or a schedule must
                have a minReplicas. Such a metric is a queue, external, object, or prometheus
                without perPod; the other types have no value without pods
              rule: >-
                self.minReplicas > 0 || has(self.queue) || (has(self.metrics) &&
                self.metrics.exists(m, has(m.external) || has(m.object) || (has(m.prometheus) &&
                !has(m.prometheus.perPod)))) || (has(self.schedules) && self.schedules.exists(s,
                has(s.minReplicas)))
            - fieldPath: .behavior.scaleUp.selectPolicy
              message: "with minReplicas 0 the target could never wake: behavior.scaleUp.selectPolicy must not be Disabled"
              rule: >-
                self.minReplicas > 0 || !has(self.behavior) || !has(self.behavior.scaleUp) ||
                !has(self.behavior.scaleUp.selectPolicy) || self.behavior.scaleUp.selectPolicy !=
                'Disabled'
            - fieldPath: .timeZone
              message: schedules need a timeZone, such as Europe/Berlin or UTC
              rule: "!has(self.schedules) || size(self.schedules) == 0 || has(self.timeZone)"
            - fieldPath: .schedules
              message: the minReplicas of a schedule must not be larger than spec.maxReplicas
              rule: "!has(self.schedules) || self.schedules.all(s, !has(s.minReplicas) || s.minReplicas <= self.maxReplicas)"
            - fieldPath: .schedules
              message: "with membership the last member cannot leave: the maxReplicas of a schedule must be at least 1"
              rule: "!has(self.schedules) || !has(self.membership) || self.schedules.all(s, !has(s.maxReplicas) || s.maxReplicas > 0)"
            - fieldPath: .busyPods
              message: >-
                busyPods cannot be combined with membership, which drains each member before
                its pod is removed
              rule: "!has(self.busyPods) || !has(self.membership)"
            - fieldPath: .ownerCheck
              message: >-
                ownerCheck cannot be Disabled with membership, because an owner that lowers the
                replicas removes members without a drain
              rule: "!has(self.ownerCheck) || self.ownerCheck != 'Disabled' || !has(self.membership)"
            - fieldPath: .rebalance
              message: >-
                rebalance requires membership, because the profile has the requests that move
                clients
              rule: "!has(self.rebalance) || has(self.membership)"
            - fieldPath: .metrics
              message: "spec.queue is a metric named queue: list at most 7 other metrics, and give none of them that name"
              rule: "!has(self.queue) || !has(self.metrics) || (size(self.metrics) < 8 && self.metrics.all(m, !has(m.name) || m.name != 'queue'))"
          status:
            description: >-
              The latest readings and decisions, what limits scaling, and when the replica
              count may change next. Only the operator writes the status.
            properties:
              activeSchedules:
                description: The minimums and maximums that schedules set now, one line each.
                items:
                  maxLength: 256
                  type: string
                maxItems: 64
                type: array
              asleepSince:
                description: >-
                  When the operator scaled the target to zero, because there was no work or
                  because of a schedule. Absent while the target has replicas, and if a user has scaled
                  it to 0, which pauses the autoscaler.
                format: date-time
                type: string
              changeLog:
                description: >-
                  The replica changes of the last three days, or about the last 700 if there were
                  more. To read them, run kubectl mas why NAME -o wide.
                properties:
                  causes:
                    description: The causes that the entries refer to by the letters a to z.
                    items:
                      maxLength: 100
                      type: string
                    maxItems: 26
                    type: array
                  entries:
                    description: >-
                      The time, the cause and the replica counts of each change. The newest is the
                      last.
                    maxLength: 5120
                    type: string
                required:
                - causes
                - entries
                type: object
              conditions:
                description: "Ready, ScalingActive, AbleToScale and ScalingLimited, each with a reason and a message. With spec.membership also MembershipHealthy and MembershipStable, and one more for each of schedules, forecast, busyPods, rebalance and maxReplicasFrom. docs/guide/operate.md explains the reasons. You can wait for a condition: kubectl wait --for=condition=Ready."
                items:
                  properties:
                    lastTransitionTime:
                      description: When the status last changed, for example from True to False.
                      format: date-time
                      type: string
                    message:
                      description: A human-readable explanation of the reason.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the spec that this condition is about.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Why the condition has this status, in one word.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    status:
                      description: Whether the condition is true.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Name of the condition. The description of `conditions` lists the names.
                      maxLength: 316
                      minLength: 1
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              currentMetrics:
                description: The last reading of each metric, in the order of the spec.
                items:
                  properties:
                    name:
                      description: Name of the metric in the spec.
                      maxLength: 63
                      minLength: 1
                      type: string
                    prediction:
                      description: "The forecast of the query's result, as a quantity: the highest total that is expected until a new pod would be Ready, including the margin. Absent if the metric has no forecast."
                      maxLength: 64
                      type: string
                    predictionError:
                      description: >-
                        The median error of the forecasts of the last two hours, as a quantity. The
                        forecast adds it as a margin.
                      maxLength: 64
                      type: string
                    proposal:
                      description: >-
                        Replicas that this metric alone recommends, without its forecast. Absent if the
                        metric could not be read.
                      format: int32
                      type: integer
                    reading:
                      description: "The quality of the reading. Fresh means that the value can be trusted. Otherwise: Stale, Missing, NotANumber, TooMany, Partial or Failed."
                      maxLength: 63
                      minLength: 1
                      type: string
                    reason:
                      description: "What is wrong with the reading or with the query. Examples: the query timed out, or the operator cannot check the age and coverage of the series."
                      maxLength: 512
                      type: string
                    since:
                      description: "Since when the reading has been in this state. For a Fresh reading: since when the data of some pods has been missing."
                      format: date-time
                      type: string
                    target:
                      description: >-
                        The target value of the metric, as a quantity. Absent if this version of the
                        operator does not know this kind of metric.
                      maxLength: 64
                      type: string
                    targetType:
                      description: |-
                        What is compared with the metric's target value.

                        Value: the query's result itself.

                        AverageValue: the result divided by the replicas. With perPod, the average of the measured pods.

                        Utilization: the pods' usage, in percent of their requests.
                      maxLength: 63
                      type: string
                    value:
                      description: >-
                        The metric's current value, as a quantity. With AverageValue it is already
                        divided by the replicas. With perPod it is the average of the measured pods. Absent
                        if there is no value.
                      maxLength: 64
                      type: string
                    type:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    resource:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    containerResource:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    pods:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    object:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                    external:
                      description: Only in a HorizontalPodAutoscaler. Ignored.
                      x-kubernetes-preserve-unknown-fields: true
                  required:
                  - name
                  - reading
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              currentReplicas:
                description: >-
                  The replica count in the spec of the target when the operator last read it.
                  Absent while the mode is Paused.
                format: int32
                type: integer
              decisions:
                description: >-
                  The last five decisions that changed something, one line each. The newest is
                  the last.
                items:
                  maxLength: 1024
                  type: string
                maxItems: 5
                type: array
              desiredReplicas:
                description: >-
                  The replica count that the operator decided on. It differs from currentReplicas
                  while a change is in progress, if a change is rejected, or if mode is DryRun.
                format: int32
                type: integer
              effectiveMode:
                description: "The mode in which the operator runs this autoscaler: spec.mode, unless the annotation metricautoscaler.dev/paused-until or the operator's flag --max-mode restricts it."
                enum:
                - Active
                - DryRun
                - Paused
                type: string
              history:
                description: >-
                  Past recommendations and changes, in a compact format. The operator restores
                  them after a restart.
                maxLength: 12288
                type: string
              idleSince:
                description: >-
                  The time since which the target has had replicas but no work. Set only if
                  minReplicas is 0.
                format: date-time
                type: string
              lastReplicas:
                description: >-
                  Replicas of the target when this status was written. After a restart, the
                  operator compares them with the target to detect a change that another writer made in
                  the meantime.
                format: int32
                type: integer
              lastScaleTime:
                description: When the operator last scaled the target.
                format: date-time
                type: string
              loweringException:
                description: >-
                  Whether the annotation metricautoscaler.dev/allow-lowering-to still allows a
                  scale-down without a drain. Absent without that annotation.
                properties:
                  expired:
                    default: false
                    description: >-
                      Whether the exception has expired. A new one needs another value, or the
                      annotation must be removed first.
                    type: boolean
                  targetGeneration:
                    description: >-
                      The generation of the StatefulSet when the annotation was set. The exception
                      expires when it changes.
                    format: int64
                    minimum: 0
                    type: integer
                  until:
                    description: When the exception expires at the latest.
                    format: date-time
                    type: string
                  value:
                    description: The value of the annotation.
                    maxLength: 63
                    type: string
                type: object
              membership:
                description: >-
                  The state that the operator keeps between membership operations. In an
                  operation, one member leaves or joins, or the other members forget a member whose pod is
                  gone. Absent without spec.membership.
                properties:
                  abortedAt:
                    description: When the last scale-down was aborted.
                    format: date-time
                    type: string
                  abortedGeneration:
                    description: >-
                      Generation of the spec when the last scale-down was aborted. After an edit of
                      the spec, the next scale-down can begin.
                    format: int64
                    type: integer
                  aborts:
                    description: >-
                      How many scale-downs in a row were aborted. After three, the operator starts no
                      more until a user edits the spec or sets the annotation
                      metricautoscaler.dev/retry.
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  agreed:
                    description: >-
                      The member count when all members last agreed on the member list. A member that
                      is being removed does not count. If the target has fewer replicas than this,
                      members were removed without a drain.
                    format: int32
                    type: integer
                  forgotten:
                    description: >-
                      The member names in the annotation metricautoscaler.dev/forget that the
                      operator has already processed. It processes each name only once. To have a member
                      forgotten again, remove its name from the annotation and add it again.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 32
                    type: array
                  goal:
                    description: The replica count that the operator is scaling to, one member at a time.
                    format: int32
                    type: integer
                  lastId:
                    description: The ID of the last operation, for the annotation metricautoscaler.dev/retry.
                    maxLength: 128
                    type: string
                  lastResult:
                    description: >-
                      When and how the last operation ended. An aborted leave stays in it for as long
                      as abortedAt is set.
                    maxLength: 1024
                    type: string
                  unrepaired:
                    description: >-
                      Ordinals of members that were forgotten while other members were down. The
                      cluster may still assign data to them, so the operator repeats the forget request
                      once no member is down.
                    items:
                      format: int32
                      type: integer
                    maxItems: 32
                    type: array
                  withdrawn:
                    description: >-
                      The ordinal of a pod that the operator added and removed again, because it
                      never joined. The next pod with this ordinal may start on its PersistentVolumeClaims.
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                type: object
              nextChangeTime:
                description: >-
                  The earliest time at which a delayed change can be made. Absent if no change is
                  delayed, or if the end of the delay is unknown.
                format: date-time
                type: string
              nextSchedule:
                description: The schedule that starts next, with its replica count and its period.
                maxLength: 256
                type: string
              notReadySince:
                description: >-
                  The time since which too few replicas have been Ready, without their number
                  rising. status.summary gives the cause. This field is absent for the first two
                  minutes.
                format: date-time
                type: string
              observedAt:
                description: >-
                  When the operator observed the state in this status. It writes the status when
                  something changes, not at every evaluation.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the spec that this status is about.
                format: int64
                type: integer
              operation:
                description: "The membership operation in progress: one member is leaving, joining or being forgotten. Absent if there is none."
                properties:
                  began:
                    description: When the operation began.
                    format: date-time
                    type: string
                  doing:
                    description: What the operator is doing and what it is waiting for, in one sentence.
                    maxLength: 1024
                    type: string
                  id:
                    description: The ID of this operation, for the annotation metricautoscaler.dev/abort.
                    maxLength: 128
                    type: string
                  kind:
                    description: Leave, Join or Forget.
                    maxLength: 63
                    type: string
                  member:
                    description: The member's name in the cluster.
                    maxLength: 1024
                    type: string
                  phase:
                    description: "The current phase: Gating, Draining, Drained, Patched, Gone, Verifying, Settling, Withdrawing, Forgetting or Aborting. docs/guide/stateful.md explains the main ones."
                    maxLength: 63
                    type: string
                  profile:
                    description: >-
                      The profile with which the operation began. The operation keeps it, even if the
                      profile is edited or the operator is upgraded.
                    maxLength: 32768
                    type: string
                  record:
                    description: >-
                      What the operator needs to continue after a crash, in a compact format. The
                      operator stores it before each request and each change of the replicas.
                    maxLength: 32768
                    type: string
                  since:
                    description: >-
                      When this phase began or, in the step `move`, when its progress was last
                      recorded.
                    format: date-time
                    type: string
                required:
                - id
                - kind
                - member
                - phase
                - record
                type: object
              operatorLease:
                description: >-
                  The Lease of the operator that wrote this status, as NAMESPACE/NAME. If that
                  Lease has no holder or has expired, the operator is not running, and this status is
                  outdated.
                maxLength: 317
                type: string
              queriesWithSeries:
                description: >-
                  The digests of the queries that have had series, if a query can return a
                  default value such as vector(0). That value causes no scale-down until a metric has had
                  series.
                maxLength: 128
                type: string
              readiness:
                description: >-
                  The peak number of Ready replicas, and since when there have been fewer, in a
                  compact format. The operator uses it to distinguish broken replicas from new ones,
                  even after a restart. Set only if a metric uses target.value.
                maxLength: 512
                type: string
              readinessLoss:
                description: >-
                  The replicas that turned unready, and their recent recoveries, in a compact
                  format. They can block a scale-down, even after a restart of the operator.
                maxLength: 256
                type: string
              rebalance:
                description: "With spec.rebalance: the times of past rebalances."
                properties:
                  lastTime:
                    description: >-
                      When the last rebalance began, if it has ended and no leave was aborted since.
                      Another one is due if this field is missing, or if a member has started since.
                    format: date-time
                    type: string
                  lastTimeAfterRestart:
                    description: >-
                      When the last rebalance began that a member's restart had caused. Restarts
                      cause at most one an hour.
                    format: date-time
                    type: string
                type: object
              replicaCap:
                description: The last result of spec.maxReplicasFrom, rounded down. Absent if no cap applies.
                maximum: 2147483647
                minimum: 0
                type: integer
              replicaCapUntil:
                description: >-
                  The time at which replicaCap ends. Set only while the query of
                  spec.maxReplicasFrom fails.
                format: date-time
                type: string
              replicasReset:
                description: The last time that another writer reset the replica count.
                properties:
                  lastTime:
                    description: When the operator found the reset.
                    format: date-time
                    type: string
                  repeatedUntil:
                    description: "If the reset followed another one: when the condition ReplicasKept ends, unless the count is reset again."
                    format: date-time
                    type: string
                  replicas:
                    description: The replica count that the other writer set.
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                type: object
              scaleDownWaitingSince:
                description: >-
                  The time since which spec.busyPods has delayed a scale-down. The longest wait
                  counts from this time.
                format: date-time
                type: string
              sources:
                description: >-
                  The sources that the queries go to, each with a checksum of its settings. When
                  they change, the stabilization windows start again. Absent if all queries go to
                  the source named default.
                items:
                  maxLength: 128
                  type: string
                maxItems: 8
                type: array
              summary:
                description: The state of the autoscaler in one sentence.
                maxLength: 1024
                type: string
              targetUID:
                description: >-
                  UID of the target that the history belongs to. If the target is deleted and
                  recreated, a new history begins.
                maxLength: 128
                type: string
              targets:
                description: >-
                  The current value and the target value of each metric, such as 173/100 (avg).
                  kubectl get shows this field as a column.
                maxLength: 512
                type: string
              currentCPUUtilizationPercentage:
                description: Only in a HorizontalPodAutoscaler. Ignored.
                x-kubernetes-preserve-unknown-fields: true
            type: object
            default:
              observedGeneration: -1
        required:
        - spec
        title: MetricAutoscaler
        type: object
    served: true
    storage: true
    subresources:
      status: {}
