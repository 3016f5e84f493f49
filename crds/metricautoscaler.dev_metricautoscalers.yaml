# Generated from crates/api by `make generate`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: metricautoscalers.metricautoscaler.dev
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
        Each metric as value/target. (avg) means per replica or per pod. A metric that
        could not be read shows its state, such as <Missing>.
      jsonPath: .status.targets
      name: Targets
      type: string
    - description: Lowest number of replicas.
      jsonPath: .spec.minReplicas
      name: Min
      type: integer
    - description: Highest number of replicas.
      jsonPath: .spec.maxReplicas
      name: Max
      type: integer
    - description: Replicas in the spec of the target when the operator last read it.
      jsonPath: .status.currentReplicas
      name: Replicas
      type: integer
    - description: Replicas that the operator decided on.
      jsonPath: .status.desiredReplicas
      name: Desired
      type: integer
    - description: Active, DryRun or Paused.
      jsonPath: .spec.mode
      name: Mode
      type: string
    - description: Whether the autoscaler can do its work.
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: Time since it was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: Reason of the condition Ready.
      jsonPath: .status.conditions[?(@.type=='Ready')].reason
      name: Reason
      priority: 1
      type: string
    - description: "Reason of the condition ScalingLimited: why the replicas differ from what the metrics ask for."
      jsonPath: .status.conditions[?(@.type=='ScalingLimited')].reason
      name: Limit
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          Keeps the number of replicas of one workload in step with the answers of PromQL
          queries.
        properties:
          spec:
            description: The workload to scale, the limits, and the metrics that decide.
            properties:
              behavior:
                description: |-
                  How fast the replicas may change. The shape, bounds and defaults are those of a HorizontalPodAutoscaler (autoscaling/v2), so you can copy this part from one. Fractions must be quoted here.

                  Default for scaling up: at most 4 pods or 100 percent in 15 seconds, whichever is more. Default for scaling down: only after the metrics have asked for it for 300 seconds.
                properties:
                  scaleDown:
                    description: "Rules for scaling down. Default: a stabilization window of 300 seconds, and at most 100 percent in 15 seconds."
                    properties:
                      policies:
                        description: |-
                          How much the replicas may change within a period: 1 to 16 policies. Without this field, the default of scaleUp or scaleDown applies.

                          Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
                        items:
                          properties:
                            periodSeconds:
                              description: "Length of the period in seconds: 1 to 1800."
                              maximum: 1800
                              minimum: 1
                              type: integer
                            type:
                              description: "What value means: a number of pods (Pods), or a percentage of the replicas at the start of the period (Percent)."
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
                      selectPolicy:
                        description: |-
                          Which policy counts if there are several. Default Max.

                          Max: the policy that allows the largest change.

                          Min: the policy that allows the smallest change.

                          Disabled: the target never scales in this direction.
                        enum:
                        - Max
                        - Min
                        - Disabled
                        type: string
                      stabilizationWindowSeconds:
                        description: "How long a recommendation counts, in seconds: 0 to 3600. A recommendation is the number of replicas that the metrics asked for at one evaluation. The target scales up only to the lowest recommendation in this window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown."
                        maximum: 3600
                        minimum: 0
                        type: integer
                      tolerance:
                        description: "How far a metric may be from its target value without a change in this direction, as a fraction of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: \"0.05\", or write 50m. Default 0.1."
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                          rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    type: object
                  scaleUp:
                    description: "Rules for scaling up. Default: no stabilization window, and at most 4 pods or 100 percent in 15 seconds, whichever is more."
                    properties:
                      policies:
                        description: |-
                          How much the replicas may change within a period: 1 to 16 policies. Without this field, the default of scaleUp or scaleDown applies.

                          Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
                        items:
                          properties:
                            periodSeconds:
                              description: "Length of the period in seconds: 1 to 1800."
                              maximum: 1800
                              minimum: 1
                              type: integer
                            type:
                              description: "What value means: a number of pods (Pods), or a percentage of the replicas at the start of the period (Percent)."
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
                      selectPolicy:
                        description: |-
                          Which policy counts if there are several. Default Max.

                          Max: the policy that allows the largest change.

                          Min: the policy that allows the smallest change.

                          Disabled: the target never scales in this direction.
                        enum:
                        - Max
                        - Min
                        - Disabled
                        type: string
                      stabilizationWindowSeconds:
                        description: "How long a recommendation counts, in seconds: 0 to 3600. A recommendation is the number of replicas that the metrics asked for at one evaluation. The target scales up only to the lowest recommendation in this window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown."
                        maximum: 3600
                        minimum: 0
                        type: integer
                      tolerance:
                        description: "How far a metric may be from its target value without a change in this direction, as a fraction of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: \"0.05\", or write 50m. Default 0.1."
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                          rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    type: object
                type: object
              cooldown:
                description: "A waiting time after each change of the replicas. Default: none."
                properties:
                  scaleDownSeconds:
                    description: "After any change of the replicas, the target does not scale down for this many seconds: 0 to 86400, default 0. Changes by hand count too."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  scaleToZeroSeconds:
                    description: "Only with minReplicas 0: the last replica goes when there has been no work for this many seconds: 0 to 86400. Default: 300, or the stabilization window for scaling down if that is longer."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  scaleUpSeconds:
                    description: "After a scale up, the target does not scale up again for this many seconds: 0 to 86400, default 0. Changes by hand count too."
                    maximum: 86400
                    minimum: 0
                    type: integer
                type: object
              fallback:
                description: "A minimum number of replicas that applies when no metric could be read for some time. Default: none, so the replicas are held."
                properties:
                  afterSeconds:
                    description: "Seconds without any readable metric after which the fallback applies: 1 to 86400."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  minReplicas:
                    description: "The lowest number of replicas while the fallback applies: 1 to maxReplicas. A target with more replicas keeps them."
                    maximum: 2147483647
                    minimum: 1
                    type: integer
                required:
                - afterSeconds
                - minReplicas
                type: object
              intervalSeconds:
                default: 15
                description: "Seconds from one evaluation to the next: 1 to 3600, default 15. The operator has its own minimum (--min-interval, 5 seconds by default). It raises a shorter interval to this minimum, and the status says so. An interval shorter than the scrape interval of the metrics has no advantage."
                maximum: 3600
                minimum: 1
                type: integer
              maxReplicas:
                description: The highest number of replicas, whatever the metrics say. At least minReplicas.
                maximum: 2147483647
                minimum: 1
                type: integer
              membership:
                description: |-
                  For a StatefulSet whose pods are members of a cluster, such as brokers. The operator then changes the cluster by one member at a time. A member leaves the cluster before its pod is removed. A new member joins the cluster before the next pod is added. Default: none, so the replicas are changed at once.

                  An edit of this field takes back a leave or join that is under way, if that is still possible.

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
              metrics:
                description: |-
                  The metrics that decide, 1 to 8 of them. Each metric proposes a number of replicas, and the largest proposal wins. While a metric cannot be read, the target can scale up but not down. whenMissing and whenNaN can change this.

                  Example, 100 messages per second for each replica: `{name: publish-rate, prometheus: {query: 'sum(rate(mqtt_publish_received[5m]))'}, target: {averageValue: 100}}`
                items:
                  properties:
                    name:
                      description: >-
                        Name of the metric, unique in the list. The status, the events and the
                        operator's own metrics use it. A DNS label of at most 63 characters, such as publish-rate.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    prometheus:
                      description: The PromQL query that gives the number. A metric without it is refused.
                      properties:
                        lookBackSeconds:
                          description: "How far the query looks back, in seconds: 1 to 86400. Set it only if the query uses a recording rule, because a recording rule hides its range. Default: the longest range in the query, plus the range of a subquery around it. A selector without a range counts as 300. Offsets do not count."
                          maximum: 86400
                          minimum: 1
                          type: integer
                        maxSampleAgeSeconds:
                          description: "The highest allowed age of the newest sample behind the query, in seconds: 1 to 86400. The operator checks it before it scales the target. If the sample is older, the reading is Stale and the target does not scale down. A few scrape intervals are a good choice. Default: the look-back of the query (see lookBackSeconds)."
                          maximum: 86400
                          minimum: 1
                          type: integer
                        perPod:
                          description: |-
                            Set this if the query answers with one series for each pod. Two labels of the series name the pod. Without perPod, the answer must be one number.

                            Pods of other workloads do not count. For a pod that has not started or has no series, the operator assumes the value that makes the change smaller. Before a scale down, a pod that is younger than the range of the query counts as exactly at averageValue.

                            Example of a query: `sum by (namespace, pod) (rate(http_requests_total[5m]))`
                          properties:
                            namespaceLabel:
                              description: "Label with the namespace of the pod. It is needed because the pods of a StatefulSet have the same names in every namespace. Default: namespace."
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
                            The query, 1 to 4096 characters and at most 4096 bytes. The answer must be one number: a scalar or one series. If there are several series, aggregate them with sum, max or avg, or set perPod. A counter needs a rate. Its range must hold at least four scrapes: `[5m]` if Prometheus scrapes once a minute.

                            Example: `sum(rate(http_requests_total{namespace="shop",service="cart"}[5m]))`
                          maxLength: 4096
                          minLength: 1
                          type: string
                        series:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          description: Only in v1beta1.
                        source:
                          description: Only in v1beta1.
                          type: string
                          maxLength: 63
                          x-kubernetes-validations:
                          - rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                            message: >-
                              must be the name that the administrator has given a source, such as team-a, and
                              not a URL
                      required:
                      - query
                      type: object
                    target:
                      description: What the number is compared with. Set exactly one of value and averageValue.
                      properties:
                        averageValue:
                          description: |-
                            Keeps the answer divided by the number of replicas at this amount: replicas = answer / averageValue, rounded up. Use it for totals, such as the requests per second of the whole workload or the length of a queue. With prometheus.perPod, the operator keeps the average of the pods at this amount.

                            A quantity above 0: 100, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: "must be a quantity above 0 and at most 1E, such as 100, 1e3, 60m or 2Gi (quote fractions: \"0.5\")"
                            rule: "type(self) == int ? self > 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) > 0 && !amount.isGreaterThan(quantity('1E')))"
                        value:
                          description: |-
                            Keeps the answer of the query itself at this amount: the replicas change with the ratio of the answer to this amount. Use it for answers that fall when there are more replicas, such as a latency or a utilization. A total, such as the length of a queue, needs averageValue. With value, the replicas would multiply up to maxReplicas.

                            A quantity above 0: 20, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: "must be a quantity above 0 and at most 1E, such as 100, 1e3, 60m or 2Gi (quote fractions: \"0.5\")"
                            rule: "type(self) == int ? self > 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) > 0 && !amount.isGreaterThan(quantity('1E')))"
                      type: object
                      x-kubernetes-validations:
                      - message: >-
                          set exactly one of value (the query's answer itself) and averageValue (the
                          answer divided by the replicas)
                        rule: has(self.value) != has(self.averageValue)
                    whenMissing:
                      description: |-
                        What it means when the query answers with no series at all. Default Hold.

                        Hold: the load is unknown, so the target does not scale down.

                        Zero: there is no load. The operator believes this only if Prometheus has answered and scraped targets (it has an up series) for one look-back of the query: see lookBackSeconds. It does not believe it while a scrape target that had the series is down. Do not use Zero if several scrapers write into one store (Mimir, Thanos): a scraper that stops looks like no load.

                        Ignore: the decision is made without this metric.
                      enum:
                      - Hold
                      - Zero
                      - Ignore
                      type: string
                    whenNaN:
                      description: |-
                        What it means when the query returns NaN, such as 0/0 for a ratio without load, or -Inf. Default Hold. +Inf is always work: it blocks scaling down, and keeps the last replica.

                        Hold: the load is unknown, so the target does not scale down.

                        Zero: there is no load. This applies under the same conditions as for whenMissing. Instead of up series, fresh series behind every selector are enough.
                      enum:
                      - Hold
                      - Zero
                      type: string
                    activationValue:
                      description: Only in v1beta1.
                      maxLength: 32
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                        message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                    containerResource:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      description: Only in v1beta1.
                    dataChecks:
                      description: Only in v1beta1.
                      type: string
                      enum:
                      - Enabled
                      - Disabled
                    external:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      description: Only in v1beta1.
                    maxSampleAgeSeconds:
                      description: Only in v1beta1.
                      type: integer
                      maximum: 86400
                      minimum: 1
                    object:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      description: Only in v1beta1.
                    pods:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      description: Only in v1beta1.
                    resource:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      description: Only in v1beta1.
                    type:
                      description: Only in v1beta1.
                      type: string
                      enum:
                      - Prometheus
                      - Resource
                      - ContainerResource
                      - Pods
                      - Object
                      - External
                  required:
                  - name
                  - target
                  type: object
                  x-kubernetes-validations:
                  - message: "a metric needs a source: set prometheus.query"
                    rule: has(self.prometheus)
                  - message: "with perPod, set target.averageValue: what each pod should carry"
                    rule: "!has(self.prometheus) || !has(self.prometheus.perPod) || has(self.target.averageValue)"
                maxItems: 8
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              minReplicas:
                default: 1
                description: "The lowest number of replicas, whatever the metrics say: at least 1, default 1. If a person scales the target to 0, the autoscaler pauses and leaves the target at 0."
                maximum: 2147483647
                minimum: 1
                type: integer
              mode:
                default: Active
                description: |-
                  What the operator does with its decisions. Default Active.

                  Active: the operator scales the target.

                  DryRun: the operator decides from the real replicas of the target, and reports the decision in the status. It writes nothing to the target. Use this mode to compare with another autoscaler that is active.

                  Paused: the operator measures nothing and decides nothing. The target keeps its replicas.
                enum:
                - Active
                - DryRun
                - Paused
                type: string
              scaleTargetRef:
                description: |-
                  The workload to scale, in the same namespace. It can be any object with a scale subresource, such as a Deployment, a StatefulSet or a custom resource. This field cannot be changed: create a new MetricAutoscaler instead.

                  Example: `{apiVersion: apps/v1, kind: StatefulSet, name: vernemq}`
                properties:
                  apiVersion:
                    description: API group and version of the target, such as apps/v1.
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
                - message: "scaleTargetRef is immutable: create a new MetricAutoscaler instead"
                  rule: self == oldSelf
            required:
            - maxReplicas
            - metrics
            - scaleTargetRef
            type: object
            x-kubernetes-validations:
            - fieldPath: .minReplicas
              messageExpression: "'minReplicas (%d) must not be larger than maxReplicas (%d)'.format([self.minReplicas, self.maxReplicas])"
              rule: self.minReplicas <= self.maxReplicas
            - fieldPath: .fallback.minReplicas
              messageExpression: "'fallback.minReplicas (%d) must not be larger than maxReplicas (%d)'.format([self.fallback.minReplicas, self.maxReplicas])"
              rule: "!has(self.fallback) || self.fallback.minReplicas <= self.maxReplicas"
            - fieldPath: .membership
              message: "membership is only for a StatefulSet: its pods have an order, and the highest one is the member that leaves"
              rule: "!has(self.membership) || (self.scaleTargetRef.kind == 'StatefulSet' && self.scaleTargetRef.apiVersion.startsWith('apps/'))"
          status:
            description: >-
              What the operator measured and decided, what limits it, and when the replicas
              may change next. Only the operator writes the status.
            properties:
              asleepSince:
                description: "Since when the target has no replicas because there is no work. Absent while it has replicas, and while a person has scaled it to 0: that is a pause."
                format: date-time
                type: string
              conditions:
                description: "Ready, ScalingActive, AbleToScale and ScalingLimited, each with a reason and a message. With spec.membership also MembershipHealthy and MembershipStable. docs/reference/reasons.md explains the reasons. You can wait for a condition: kubectl wait --for=condition=Ready."
                items:
                  properties:
                    lastTransitionTime:
                      description: When the status last changed, for example from True to False.
                      format: date-time
                      type: string
                    message:
                      description: Details of the reason, with its numbers.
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
                    proposal:
                      description: >-
                        Replicas that this metric alone asks for. Absent if the metric could not be
                        read.
                      format: int32
                      type: integer
                    reading:
                      description: "Fresh, or why the number cannot be trusted: Stale, Missing, NotANumber, TooMany, Partial or Failed."
                      maxLength: 63
                      minLength: 1
                      type: string
                    reason:
                      description: "What is wrong with the reading or with the query. Examples: there was no answer in time, or the operator cannot check the age and coverage of the series."
                      maxLength: 512
                      type: string
                    since:
                      description: "Since when the reading has been in this state. Of a Fresh reading: since when it has lacked the load of some pods."
                      format: date-time
                      type: string
                    target:
                      description: >-
                        The target of the metric, as a quantity. Absent if this version of the operator
                        does not know this kind of metric.
                      maxLength: 64
                      type: string
                    targetType:
                      description: |-
                        Value: the answer of the query itself is compared with the target.

                        AverageValue: the answer divided by the replicas is compared with the target. With perPod, it is the average of the measured pods. Utilization: what the pods use, in percent of what they request.
                      maxLength: 63
                      type: string
                    value:
                      description: >-
                        The value that is compared with the target, as a quantity. With AverageValue it
                        is already divided by the replicas. With perPod it is the average of the
                        measured pods. Absent if there is no value.
                      maxLength: 64
                      type: string
                  required:
                  - name
                  - reading
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              currentReplicas:
                description: Replicas in the spec of the target when the operator last read it.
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
                  Replicas that the operator decided on. They differ from currentReplicas while a
                  change is being made, if a change is refused, or if mode is DryRun.
                format: int32
                type: integer
              history:
                description: "What the operator must remember after a restart: past recommendations and changes, in a compact format."
                maxLength: 12288
                type: string
              idleSince:
                description: Since when the target has replicas and no work. Only with minReplicas 0.
                format: date-time
                type: string
              lastReplicas:
                description: >-
                  Replicas of the target when this status was written. After a restart, the
                  operator compares them with the target to notice a change that others made meanwhile.
                format: int32
                type: integer
              lastScaleTime:
                description: When the operator last scaled the target.
                format: date-time
                type: string
              membership:
                description: >-
                  What the operator remembers of operations that have ended. In an operation, one
                  member leaves or joins, or the others forget one whose pod is gone. Absent
                  without spec.membership.
                properties:
                  abortedAt:
                    description: When the last scale down was taken back.
                    format: date-time
                    type: string
                  abortedGeneration:
                    description: >-
                      Generation of the spec when the last scale down was taken back. After an edit
                      of the spec, the next scale down can begin.
                    format: int64
                    type: integer
                  aborts:
                    description: >-
                      How many scale downs in a row were taken back. After three, no other begins
                      until a person edits the spec or sets the annotation metricautoscaler.dev/retry.
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  agreed:
                    description: >-
                      How many members the cluster had when they last listed each other. A member
                      that is being removed does not count. If the target has fewer replicas than this,
                      members were removed without a drain.
                    format: int32
                    type: integer
                  forgotten:
                    description: >-
                      Names in the annotation metricautoscaler.dev/forget that have had their effect.
                      Each name works once. To repeat it, remove the name and add it again.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 32
                    type: array
                  goal:
                    description: The number of replicas that the operator moves to, one member after the other.
                    format: int32
                    type: integer
                  lastId:
                    description: The ID of the last operation, for the annotation metricautoscaler.dev/retry.
                    maxLength: 128
                    type: string
                  lastResult:
                    description: When and how the last operation ended, in one sentence.
                    maxLength: 1024
                    type: string
                  unrepaired:
                    description: >-
                      Ordinals of members that were forgotten while other members were down. The
                      cluster may still assign data to them. So the operator makes the others forget them
                      again when no member is down.
                    items:
                      format: int32
                      type: integer
                    maxItems: 32
                    type: array
                type: object
              nextChangeTime:
                description: >-
                  The earliest time at which a change that now waits can be made. Absent if no
                  change waits, or if the end of the wait is unknown.
                format: date-time
                type: string
              notReadySince:
                description: >-
                  Since when the count of Ready replicas has been too low and not rising. The
                  summary says why. Absent for the first two minutes.
                format: date-time
                type: string
              observedAt:
                description: >-
                  When the operator observed what this status says. It writes the status when
                  something changes, not at every evaluation.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the spec that this status is about.
                format: int64
                type: integer
              operation:
                description: "The operation that is under way: one member leaves, joins or is forgotten. Absent if there is none."
                properties:
                  began:
                    description: When the operation began.
                    format: date-time
                    type: string
                  doing:
                    description: What the operator does and what it waits for, in one sentence.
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
                    description: The member, by its name in the cluster.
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
                    description: When this phase began.
                    format: date-time
                    type: string
                required:
                - id
                - kind
                - member
                - phase
                - record
                type: object
              readiness:
                description: >-
                  The peak number of Ready replicas, and since when there have been fewer. With
                  it the operator tells broken replicas from new ones, also after a restart. In a
                  compact format, and only with a value target.
                maxLength: 512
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
                description: The state in one sentence.
                maxLength: 1024
                type: string
              targetUID:
                description: >-
                  UID of the target that the history belongs to. If the target is deleted and
                  created again, a new history begins.
                maxLength: 128
                type: string
              targets:
                description: >-
                  Each metric as value/target, such as 173/100 (avg). kubectl get shows it as a
                  column.
                maxLength: 512
                type: string
            type: object
        required:
        - spec
        title: MetricAutoscaler
        type: object
    served: true
    storage: true
    subresources:
      status: {}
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
        Each metric as value/target. (avg) means per replica or per pod. A metric that
        could not be read shows its state, such as <Missing>.
      jsonPath: .status.targets
      name: Targets
      type: string
    - description: Lowest number of replicas.
      jsonPath: .spec.minReplicas
      name: Min
      type: integer
    - description: Highest number of replicas.
      jsonPath: .spec.maxReplicas
      name: Max
      type: integer
    - description: Replicas in the spec of the target when the operator last read it.
      jsonPath: .status.currentReplicas
      name: Replicas
      type: integer
    - description: Replicas that the operator decided on.
      jsonPath: .status.desiredReplicas
      name: Desired
      type: integer
    - description: Active, DryRun or Paused.
      jsonPath: .spec.mode
      name: Mode
      type: string
    - description: Whether the autoscaler can do its work.
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: Time since it was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: Reason of the condition Ready.
      jsonPath: .status.conditions[?(@.type=='Ready')].reason
      name: Reason
      priority: 1
      type: string
    - description: "Reason of the condition ScalingLimited: why the replicas differ from what the metrics ask for."
      jsonPath: .status.conditions[?(@.type=='ScalingLimited')].reason
      name: Limit
      priority: 1
      type: string
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: "Keeps the number of replicas of one workload in step with its metrics: PromQL queries, and those of a HorizontalPodAutoscaler."
        properties:
          spec:
            description: The workload to scale, the limits, and the metrics that decide.
            properties:
              behavior:
                description: |-
                  How fast the replicas may change. The shape, bounds and defaults are those of a HorizontalPodAutoscaler (autoscaling/v2), so you can copy this part from one. Fractions must be quoted here.

                  Default for scaling up: at most 4 pods or 100 percent in 15 seconds, whichever is more. Default for scaling down: only after the metrics have asked for it for 300 seconds.
                properties:
                  scaleDown:
                    description: "Rules for scaling down. Default: a stabilization window of 300 seconds, and at most 100 percent in 15 seconds."
                    properties:
                      policies:
                        description: |-
                          How much the replicas may change within a period: 1 to 16 policies. Without this field, the default of scaleUp or scaleDown applies.

                          Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
                        items:
                          properties:
                            periodSeconds:
                              description: "Length of the period in seconds: 1 to 1800."
                              maximum: 1800
                              minimum: 1
                              type: integer
                            type:
                              description: "What value means: a number of pods (Pods), or a percentage of the replicas at the start of the period (Percent)."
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
                      selectPolicy:
                        description: |-
                          Which policy counts if there are several. Default Max.

                          Max: the policy that allows the largest change.

                          Min: the policy that allows the smallest change.

                          Disabled: the target never scales in this direction.
                        enum:
                        - Max
                        - Min
                        - Disabled
                        type: string
                      stabilizationWindowSeconds:
                        description: "How long a recommendation counts, in seconds: 0 to 3600. A recommendation is the number of replicas that the metrics asked for at one evaluation. The target scales up only to the lowest recommendation in this window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown."
                        maximum: 3600
                        minimum: 0
                        type: integer
                      tolerance:
                        description: "How far a metric may be from its target value without a change in this direction, as a fraction of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: \"0.05\", or write 50m. Default 0.1."
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                          rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    type: object
                  scaleUp:
                    description: "Rules for scaling up. Default: no stabilization window, and at most 4 pods or 100 percent in 15 seconds, whichever is more."
                    properties:
                      policies:
                        description: |-
                          How much the replicas may change within a period: 1 to 16 policies. Without this field, the default of scaleUp or scaleDown applies.

                          Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
                        items:
                          properties:
                            periodSeconds:
                              description: "Length of the period in seconds: 1 to 1800."
                              maximum: 1800
                              minimum: 1
                              type: integer
                            type:
                              description: "What value means: a number of pods (Pods), or a percentage of the replicas at the start of the period (Percent)."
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
                      selectPolicy:
                        description: |-
                          Which policy counts if there are several. Default Max.

                          Max: the policy that allows the largest change.

                          Min: the policy that allows the smallest change.

                          Disabled: the target never scales in this direction.
                        enum:
                        - Max
                        - Min
                        - Disabled
                        type: string
                      stabilizationWindowSeconds:
                        description: "How long a recommendation counts, in seconds: 0 to 3600. A recommendation is the number of replicas that the metrics asked for at one evaluation. The target scales up only to the lowest recommendation in this window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown."
                        maximum: 3600
                        minimum: 0
                        type: integer
                      tolerance:
                        description: "How far a metric may be from its target value without a change in this direction, as a fraction of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: \"0.05\", or write 50m. Default 0.1."
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                          rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                    type: object
                type: object
              cooldown:
                description: "A waiting time after each change of the replicas. Default: none."
                properties:
                  scaleDownSeconds:
                    description: "After any change of the replicas, the target does not scale down for this many seconds: 0 to 86400, default 0. Changes by hand count too."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  scaleToZeroSeconds:
                    description: "Only with minReplicas 0: the last replica goes when there has been no work for this many seconds: 0 to 86400. Default: 300, or the stabilization window for scaling down if that is longer."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  scaleUpSeconds:
                    description: "After a scale up, the target does not scale up again for this many seconds: 0 to 86400, default 0. Changes by hand count too."
                    maximum: 86400
                    minimum: 0
                    type: integer
                type: object
              fallback:
                description: "A minimum number of replicas that applies when no metric could be read for some time. Default: none, so the replicas are held."
                properties:
                  afterSeconds:
                    description: "Seconds without any readable metric after which the fallback applies: 1 to 86400."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  minReplicas:
                    description: "The lowest number of replicas while the fallback applies: 1 to maxReplicas. A target with more replicas keeps them."
                    maximum: 2147483647
                    minimum: 1
                    type: integer
                required:
                - afterSeconds
                - minReplicas
                type: object
              intervalSeconds:
                default: 15
                description: "Seconds from one evaluation to the next: 1 to 3600, default 15. The operator has its own minimum (--min-interval, 5 seconds by default). It raises a shorter interval to this minimum, and the status says so. An interval shorter than the scrape interval of the metrics has no advantage."
                maximum: 3600
                minimum: 1
                type: integer
              maxReplicas:
                description: The highest number of replicas, whatever the metrics say. At least minReplicas.
                maximum: 2147483647
                minimum: 1
                type: integer
              membership:
                description: |-
                  For a StatefulSet whose pods are members of a cluster, such as brokers. The operator then changes the cluster by one member at a time. A member leaves the cluster before its pod is removed. A new member joins the cluster before the next pod is added. Default: none, so the replicas are changed at once.

                  An edit of this field takes back a leave or join that is under way, if that is still possible.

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
              metrics:
                description: |-
                  The metrics that decide, at most 8 of them. Each metric proposes a number of replicas, and the largest proposal wins. While a metric cannot be read, the target can scale up but not down. whenMissing and whenNaN can change this. Default: the CPU of the pods, at 80 percent of what they request.

                  The metrics of a HorizontalPodAutoscaler (autoscaling/v2) can be pasted. Example, 60 percent of the CPU that the pods request: `{resource: {name: cpu, target: {averageUtilization: 60}}}`

                  Example, 100 messages per second for each replica: `{name: publish-rate, prometheus: {query: 'sum(rate(mqtt_publish_received[5m]))'}, target: {averageValue: 100}}`
                type: array
                maxItems: 8
                items:
                  type: object
                  properties:
                    activationValue:
                      description: "Only with minReplicas 0: the target sleeps while this metric is at or below this amount, and wakes when it is above. It is compared with the whole answer, not with an average. A quantity of 0 or above. Default 0."
                      maxLength: 32
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - rule: "type(self) == int ? self >= 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) >= 0 && !amount.isGreaterThan(quantity('1E')))"
                        message: "must be a quantity of 0 or above and at most 1E, such as 0, 50m or 1 (quote fractions: \"0.05\")"
                    containerResource:
                      description: |-
                        CPU or memory of one container in each pod, from metrics-server.

                        Example: `{name: cpu, container: app, target: {averageUtilization: 60}}`
                      type: object
                      properties:
                        container:
                          description: Name of the container.
                          type: string
                          maxLength: 63
                          minLength: 1
                        name:
                          description: "Name of the resource: cpu or memory."
                          type: string
                          maxLength: 253
                          minLength: 1
                        target:
                          description: What the containers should use.
                          type: object
                          properties:
                            averageUtilization:
                              description: "Percent of what the pods request, together: at least 1. Only for resource and containerResource. Every container needs a request."
                              type: integer
                              maximum: 2147483647
                              minimum: 1
                            averageValue:
                              description: "What each pod should use or carry. For object and external: the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "Optional. It matters only if an object metric sets both value and averageValue: it then chooses one."
                              type: string
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                            value:
                              description: "The whole value, whatever the number of replicas. Only for object and external. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          oneOf:
                          - required:
                            - averageUtilization
                          - required:
                            - averageValue
                        targetAverageUtilization:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          type: integer
                          minimum: -2147483648
                          maximum: 2147483647
                        targetAverageValue:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                      required:
                      - container
                      - name
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.target) && !has(self.targetAverageUtilization) &&
                          !has(self.targetAverageValue)
                        messageExpression: "has(self.targetAverageUtilization) ? 'write target: {averageUtilization: %d} instead of targetAverageUtilization'.format([self.targetAverageUtilization]) : has(self.targetAverageValue) ? 'write target: {averageValue: %s} instead of targetAverageValue'.format([self.targetAverageValue]) : 'needs a target, such as target: {averageUtilization: 60}'"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                    dataChecks:
                      description: |-
                        Whether the operator probes the series behind a PromQL query before it scales. Default Enabled.

                        Enabled: stale or lost data does not scale the target down, and load that is counted twice does not scale it up.

                        Disabled: the operator sends no probes, and scales on the query's result. whenMissing and whenNaN apply at once, and the metric is trusted to wake the target. A failed query or a warning still blocks scaling down.
                      type: string
                      enum:
                      - Enabled
                      - Disabled
                    external:
                      description: |-
                        A metric of something outside the cluster, such as a queue, from an adapter of the external metrics API.

                        Example: `{metric: {name: queue-length, selector: {matchLabels: {queue: orders}}}, target: {averageValue: 30}}`
                      type: object
                      properties:
                        metric:
                          description: Which metric.
                          type: object
                          properties:
                            name:
                              description: Its name.
                              type: string
                              maxLength: 253
                              minLength: 1
                              x-kubernetes-validations:
                              - rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                                message: name must not contain '/' or '%', and must not be '.' or '..'
                            selector:
                              description: "Which of its series, by their labels. Default: all."
                              type: object
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      key:
                                        description: The label.
                                        type: string
                                        maxLength: 253
                                      operator:
                                        description: How its value is compared.
                                        type: string
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        description: Values, for In and NotIn.
                                        type: array
                                        items:
                                          type: string
                                          maxLength: 253
                                        maxItems: 16
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                matchLabels:
                                  description: Labels with the value that they must have.
                                  type: object
                                  maxProperties: 16
                                  additionalProperties:
                                    type: string
                                    maxLength: 253
                          required:
                          - name
                        target:
                          description: "What the sum of its values should be: value (in total) or averageValue (for each replica)."
                          type: object
                          properties:
                            averageUtilization:
                              description: "Percent of what the pods request, together: at least 1. Only for resource and containerResource. Every container needs a request."
                              type: integer
                              maximum: 2147483647
                              minimum: 1
                            averageValue:
                              description: "What each pod should use or carry. For object and external: the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "Optional. It matters only if an object metric sets both value and averageValue: it then chooses one."
                              type: string
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                            value:
                              description: "The whole value, whatever the number of replicas. Only for object and external. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          oneOf:
                          - required:
                            - averageValue
                          - required:
                            - value
                        metricName:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          type: string
                          maxLength: 253
                        metricSelector:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        targetAverageValue:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          x-kubernetes-preserve-unknown-fields: true
                        targetValue:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          x-kubernetes-preserve-unknown-fields: true
                      required: []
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
                    maxSampleAgeSeconds:
                      description: "The highest allowed age of a sample from metrics-server or an adapter, in seconds: 1 to 86400. An older sample does not count. Default: 180 for CPU and memory, 600 for the others. A query has this field inside prometheus."
                      type: integer
                      maximum: 86400
                      minimum: 1
                    name:
                      description: "Name of the metric, unique in the list. The status, the events and the operator's own metrics use it. A DNS label of at most 63 characters, such as publish-rate. Default: made from what is measured, such as cpu."
                      type: string
                      maxLength: 63
                      x-kubernetes-validations:
                      - rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                        message: "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"
                    object:
                      description: >-
                        A metric of one other object, such as an Ingress, from an adapter of the custom
                        metrics API.
                      type: object
                      properties:
                        describedObject:
                          description: The object, in the same namespace.
                          type: object
                          properties:
                            apiVersion:
                              description: API group and version of the object, such as networking.k8s.io/v1. Default v1.
                              type: string
                              maxLength: 317
                            kind:
                              description: Kind of the object, such as Ingress.
                              type: string
                              maxLength: 63
                              minLength: 1
                            name:
                              description: Name of the object.
                              type: string
                              maxLength: 253
                              minLength: 1
                              x-kubernetes-validations:
                              - rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                                message: name must not contain '/' or '%', and must not be '.' or '..'
                          required:
                          - kind
                          - name
                        metric:
                          description: Which metric of it.
                          type: object
                          properties:
                            name:
                              description: Its name.
                              type: string
                              maxLength: 253
                              minLength: 1
                              x-kubernetes-validations:
                              - rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                                message: name must not contain '/' or '%', and must not be '.' or '..'
                            selector:
                              description: "Which of its series, by their labels. Default: all."
                              type: object
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      key:
                                        description: The label.
                                        type: string
                                        maxLength: 253
                                      operator:
                                        description: How its value is compared.
                                        type: string
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        description: Values, for In and NotIn.
                                        type: array
                                        items:
                                          type: string
                                          maxLength: 253
                                        maxItems: 16
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                matchLabels:
                                  description: Labels with the value that they must have.
                                  type: object
                                  maxProperties: 16
                                  additionalProperties:
                                    type: string
                                    maxLength: 253
                          required:
                          - name
                        target:
                          description: "What the metric should be: value (in total) or averageValue (for each replica)."
                          type: object
                          properties:
                            averageUtilization:
                              description: "Percent of what the pods request, together: at least 1. Only for resource and containerResource. Every container needs a request."
                              type: integer
                              maximum: 2147483647
                              minimum: 1
                            averageValue:
                              description: "What each pod should use or carry. For object and external: the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "Optional. It matters only if an object metric sets both value and averageValue: it then chooses one."
                              type: string
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                            value:
                              description: "The whole value, whatever the number of replicas. Only for object and external. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: false
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^0$|^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            apiVersion:
                              description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                              type: string
                              maxLength: 253
                            kind:
                              description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                              type: string
                              maxLength: 253
                            name:
                              description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                              type: string
                              maxLength: 253
                          anyOf:
                          - required:
                            - averageValue
                          - required:
                            - value
                          - required:
                            - kind
                        metricName:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          type: string
                          maxLength: 253
                        selector:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        averageValue:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          x-kubernetes-preserve-unknown-fields: true
                        targetValue:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          x-kubernetes-preserve-unknown-fields: true
                      required: []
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
                    pods:
                      description: |-
                        A metric of each pod, from an adapter of the custom metrics API, such as prometheus-adapter.

                        Example: `{metric: {name: requests-per-second}, target: {averageValue: 100}}`
                      type: object
                      properties:
                        metric:
                          description: Which metric.
                          type: object
                          properties:
                            name:
                              description: Its name.
                              type: string
                              maxLength: 253
                              minLength: 1
                              x-kubernetes-validations:
                              - rule: "!self.contains('/') && !self.contains('%') && self != '.' && self != '..'"
                                message: name must not contain '/' or '%', and must not be '.' or '..'
                            selector:
                              description: "Which of its series, by their labels. Default: all."
                              type: object
                              properties:
                                matchExpressions:
                                  description: "Conditions on labels: a key, an operator (In, NotIn, Exists, DoesNotExist) and its values."
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      key:
                                        description: The label.
                                        type: string
                                        maxLength: 253
                                      operator:
                                        description: How its value is compared.
                                        type: string
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        description: Values, for In and NotIn.
                                        type: array
                                        items:
                                          type: string
                                          maxLength: 253
                                        maxItems: 16
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                matchLabels:
                                  description: Labels with the value that they must have.
                                  type: object
                                  maxProperties: 16
                                  additionalProperties:
                                    type: string
                                    maxLength: 253
                          required:
                          - name
                        target:
                          description: "What each pod should carry: set averageValue."
                          type: object
                          properties:
                            averageUtilization:
                              description: "Percent of what the pods request, together: at least 1. Only for resource and containerResource. Every container needs a request."
                              type: integer
                              maximum: 2147483647
                              minimum: 1
                            averageValue:
                              description: "What each pod should use or carry. For object and external: the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "Optional. It matters only if an object metric sets both value and averageValue: it then chooses one."
                              type: string
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                            value:
                              description: "The whole value, whatever the number of replicas. Only for object and external. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          oneOf:
                          - required:
                            - averageValue
                        metricName:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          type: string
                          maxLength: 253
                        selector:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        targetAverageValue:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          x-kubernetes-preserve-unknown-fields: true
                      required: []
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
                    prometheus:
                      description: A PromQL query. Set target next to prometheus, not inside it.
                      type: object
                      properties:
                        lookBackSeconds:
                          description: "How far the query looks back, in seconds: 1 to 86400. Set it only if the query uses a recording rule, because a recording rule hides its range. Default: the longest range in the query, plus the range of a subquery around it. A selector without a range counts as 300. Offsets do not count."
                          type: integer
                          maximum: 86400
                          minimum: 1
                        maxSampleAgeSeconds:
                          description: "The highest allowed age of the newest sample behind the query, in seconds: 1 to 86400. The operator checks it before it scales the target. If the sample is older, the reading is Stale and the target does not scale down. A few scrape intervals are a good choice. Default: the look-back of the query (see lookBackSeconds)."
                          type: integer
                          maximum: 86400
                          minimum: 1
                        perPod:
                          description: |-
                            Set this if the query answers with one series for each pod. Two labels of the series name the pod. Without perPod, the answer must be one number.

                            Pods of other workloads do not count. For a pod that has not started or has no series, the operator assumes the value that makes the change smaller. Before a scale down, a pod that is younger than the range of the query counts as exactly at averageValue.

                            Example of a query: `sum by (namespace, pod) (rate(http_requests_total[5m]))`
                          type: object
                          properties:
                            namespaceLabel:
                              description: "Label with the namespace of the pod. It is needed because the pods of a StatefulSet have the same names in every namespace. Default: namespace."
                              type: string
                              maxLength: 128
                              x-kubernetes-validations:
                              - rule: self.matches('^[^\\x00-\\x20\\x7f]+$')
                                message: "must be the name of a Prometheus label, such as pod or k8s.pod.name: not empty, and without spaces"
                            podLabel:
                              description: "Label with the name of the pod. Default: pod. A name such as k8s.pod.name needs Prometheus 3."
                              type: string
                              maxLength: 128
                              x-kubernetes-validations:
                              - rule: self.matches('^[^\\x00-\\x20\\x7f]+$')
                                message: "must be the name of a Prometheus label, such as pod or k8s.pod.name: not empty, and without spaces"
                        query:
                          description: |-
                            The query, 1 to 4096 characters and at most 4096 bytes. The answer must be one number: a scalar or one series. If there are several series, aggregate them with sum, max or avg, or set perPod. A counter needs a rate. Its range must hold at least four scrapes: `[5m]` if Prometheus scrapes once a minute.

                            Example: `sum(rate(http_requests_total{namespace="shop",service="cart"}[5m]))`
                          type: string
                          maxLength: 4096
                          minLength: 1
                        series:
                          description: |-
                            Labels that pick one series of an answer that has many. All autoscalers with the same query then share one request. They also share the checks of the data's age and coverage. Without this field, the query must answer with one series.

                            Example, for `sum by (namespace, service) (rate(http_requests_total[5m]))`: `{namespace: shop, service: cart}`
                          type: object
                          maxProperties: 16
                          minProperties: 1
                          additionalProperties:
                            type: string
                            maxLength: 1024
                        source:
                          description: "Name of the source to ask, such as team-a. The administrator lists the sources, and says which namespaces may use each. Without this field, the operator asks the source named default: the Prometheus that it was installed with."
                          type: string
                          maxLength: 63
                          x-kubernetes-validations:
                          - rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                            message: >-
                              must be the name that the administrator has given a source, such as team-a, and
                              not a URL
                      required:
                      - query
                      x-kubernetes-validations:
                      - rule: "!has(self.series) || !has(self.perPod)"
                        message: "set series or perPod, not both: perPod picks the series of the target's pods by itself"
                    resource:
                      description: |-
                        CPU or memory of the pods, from metrics-server. averageUtilization compares their use with what they request. averageValue compares their average use with an amount.

                        Example: `{name: cpu, target: {averageUtilization: 60}}`
                      type: object
                      properties:
                        name:
                          description: "Name of the resource: cpu or memory."
                          type: string
                          maxLength: 253
                          minLength: 1
                        target:
                          description: What the pods should use.
                          type: object
                          properties:
                            averageUtilization:
                              description: "Percent of what the pods request, together: at least 1. Only for resource and containerResource. Every container needs a request."
                              type: integer
                              maximum: 2147483647
                              minimum: 1
                            averageValue:
                              description: "What each pod should use or carry. For object and external: the whole value divided by the replicas. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                            type:
                              description: "Optional. It matters only if an object metric sets both value and averageValue: it then chooses one."
                              type: string
                              enum:
                              - Utilization
                              - AverageValue
                              - Value
                            value:
                              description: "The whole value, whatever the number of replicas. Only for object and external. Use it for values that fall with more replicas, such as a latency. A total, such as the length of a queue, needs averageValue. A quantity above 0: 100, 0.5, 500m, 2Gi."
                              exclusiveMinimum: true
                              maxLength: 32
                              minimum: 0
                              pattern: >-
                                ^\+?(0*[1-9][0-9]*\.?[0-9]*|0*\.0*[1-9][0-9]*)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-preserve-unknown-fields: true
                          oneOf:
                          - required:
                            - averageUtilization
                          - required:
                            - averageValue
                        targetAverageUtilization:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          type: integer
                          minimum: -2147483648
                          maximum: 2147483647
                        targetAverageValue:
                          description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                      required:
                      - name
                      x-kubernetes-validations:
                      - rule: >-
                          has(self.target) && !has(self.targetAverageUtilization) &&
                          !has(self.targetAverageValue)
                        messageExpression: "has(self.targetAverageUtilization) ? 'write target: {averageUtilization: %d} instead of targetAverageUtilization'.format([self.targetAverageUtilization]) : has(self.targetAverageValue) ? 'write target: {averageValue: %s} instead of targetAverageValue'.format([self.targetAverageValue]) : 'needs a target, such as target: {averageUtilization: 60}'"
                        message: a field is missing, or has its old name from autoscaling/v1 or v2beta1
                    target:
                      description: >-
                        What the answer of the PromQL query is compared with. Set exactly one of value
                        and averageValue. Other types of metric have their own, nested target field.
                      type: object
                      properties:
                        averageValue:
                          description: |-
                            Keeps the answer divided by the number of replicas at this amount: replicas = answer / averageValue, rounded up. Use it for totals, such as the requests per second of the whole workload or the length of a queue. With prometheus.perPod, the operator keeps the average of the pods at this amount.

                            A quantity above 0: 100, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - rule: "type(self) == int ? self > 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) > 0 && !amount.isGreaterThan(quantity('1E')))"
                            message: "must be a quantity above 0 and at most 1E, such as 100, 1e3, 60m or 2Gi (quote fractions: \"0.5\")"
                        value:
                          description: |-
                            Keeps the answer of the query itself at this amount: the replicas change with the ratio of the answer to this amount. Use it for answers that fall when there are more replicas, such as a latency or a utilization. A total, such as the length of a queue, needs averageValue. With value, the replicas would multiply up to maxReplicas.

                            A quantity above 0: 20, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - rule: "type(self) == int ? self > 0 && self <= 1000000000000000000 : isQuantity(self) && [quantity(self)].all(amount, sign(amount) > 0 && !amount.isGreaterThan(quantity('1E')))"
                            message: "must be a quantity above 0 and at most 1E, such as 100, 1e3, 60m or 2Gi (quote fractions: \"0.5\")"
                      x-kubernetes-validations:
                      - rule: has(self.value) != has(self.averageValue)
                        message: >-
                          set exactly one of value (the query's answer itself) and averageValue (the
                          answer divided by the replicas)
                    type:
                      description: >-
                        Optional, as a HorizontalPodAutoscaler has it. It must agree with the field
                        that is set, such as resource.
                      type: string
                      enum:
                      - Prometheus
                      - Resource
                      - ContainerResource
                      - Pods
                      - Object
                      - External
                    whenMissing:
                      description: |-
                        What it means when there is no result at all: no series, or no sample. Default Hold. If the field is not set, the 0 of `... or vector(0)` counts as Zero, and an adapter's 0 is no work.

                        Hold: the load is unknown, so the target does not scale down. If you set Hold explicitly, an adapter's 0 keeps the last replica too.

                        Zero: there is no load. For a query, this applies once Prometheus has been scraping for a whole look-back (see lookBackSeconds). The operator checks the up series for that. Zero does not apply while a scrape target that had the series is down, or a pod that supplies them is not scraped. Do not use Zero if several scrapers write into one store (Mimir, Thanos): a scraper that stops looks like no load.

                        Ignore: the decision is made without this metric.
                      type: string
                      enum:
                      - Hold
                      - Zero
                      - Ignore
                    whenNaN:
                      description: |-
                        What it means when the query returns NaN, such as 0/0 for a ratio without load, or -Inf. Default Hold. +Inf is always work: it blocks scaling down, and keeps the last replica.

                        Hold: the load is unknown, so the target does not scale down.

                        Zero: there is no load. This applies under the same conditions as for whenMissing. Instead of up series, fresh series behind every selector are enough.
                      type: string
                      enum:
                      - Hold
                      - Zero
                  x-kubernetes-validations:
                  - rule: "[has(self.prometheus), has(self.resource), has(self.containerResource), has(self.pods), has(self.object), has(self.external)].filter(is, is).size() == 1"
                    message: >-
                      a metric needs exactly one of prometheus, resource, containerResource, pods,
                      object or external
                  - rule: "!has(self.type) || (self.type == 'Prometheus' ? has(self.prometheus) : self.type == 'Resource' ? has(self.resource) : self.type == 'ContainerResource' ? has(self.containerResource) : self.type == 'Pods' ? has(self.pods) : self.type == 'Object' ? has(self.object) : has(self.external))"
                    message: "type does not match the field that is set: leave type out, or make the two agree"
                    fieldPath: .type
                  - rule: has(self.prometheus) == has(self.target)
                    message: >-
                      put target beside prometheus; for other types of metric put it inside, as in
                      resource.target
                  - rule: "!has(self.prometheus) || !has(self.prometheus.perPod) || !has(self.target) || has(self.target.averageValue)"
                    message: "with perPod, set target.averageValue: what each pod should carry"
                  - rule: "!has(self.prometheus) || !has(self.maxSampleAgeSeconds)"
                    message: for a query, put maxSampleAgeSeconds inside prometheus
                    fieldPath: .maxSampleAgeSeconds
                  - rule: "!has(self.activationValue) || has(self.external) || has(self.object) || (has(self.prometheus) && !has(self.prometheus.perPod))"
                    message: "a metric of pods cannot wake a target: activationValue is for external, object and queries without perPod"
                    fieldPath: .activationValue
                  - rule: "!has(self.dataChecks) || has(self.prometheus)"
                    message: dataChecks is only for a PromQL query
                    fieldPath: .dataChecks
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - rule: self.all(a, !has(a.name) || self.exists_one(b, has(b.name) && b.name == a.name))
                  message: each name must be unique in the list
              minReplicas:
                default: 1
                description: |-
                  The lowest number of replicas, whatever the metrics say. Default 1.

                  0: the target sleeps while there is no work, and wakes when a metric is above its activationValue. This needs a metric that has a value without pods: external, object, or a PromQL query about something other than the target's own pods. Nothing buffers requests meanwhile, so it is for queues and the like.

                  If a person scales the target to 0, the autoscaler pauses and leaves the target at 0.
                maximum: 2147483647
                minimum: 0
                type: integer
              mode:
                default: Active
                description: |-
                  What the operator does with its decisions. Default Active.

                  Active: the operator scales the target.

                  DryRun: the operator decides from the real replicas of the target, and reports the decision in the status. It writes nothing to the target. Use this mode to compare with another autoscaler that is active.

                  Paused: the operator measures nothing and decides nothing. The target keeps its replicas.
                enum:
                - Active
                - DryRun
                - Paused
                type: string
              scaleTargetRef:
                description: |-
                  The workload to scale, in the same namespace. It can be any object with a scale subresource, such as a Deployment, a StatefulSet or a custom resource. This field cannot be changed: create a new MetricAutoscaler instead.

                  Example: `{apiVersion: apps/v1, kind: StatefulSet, name: vernemq}`
                properties:
                  apiVersion:
                    description: API group and version of the target, such as apps/v1.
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
                - message: "scaleTargetRef is immutable: create a new MetricAutoscaler instead"
                  rule: self == oldSelf
              targetCPUUtilizationPercentage:
                description: "Only in a HorizontalPodAutoscaler. An older name: refused with what to write instead."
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
            - rule: "!has(self.membership) || self.minReplicas > 0"
              message: "with membership the last member stays: minReplicas must be at least 1"
              fieldPath: .minReplicas
            - rule: >-
                self.minReplicas > 0 || (has(self.metrics) && self.metrics.exists(m,
                has(m.external) || has(m.object) || (has(m.prometheus) && !has(m.prometheus.perPod))))
              message: "with minReplicas 0 a metric must be able to wake the target: external, object, or prometheus without perPod; the others tell nothing without pods"
              fieldPath: .minReplicas
            - rule: >-
                self.minReplicas > 0 || !has(self.behavior) || !has(self.behavior.scaleUp) ||
                !has(self.behavior.scaleUp.selectPolicy) || self.behavior.scaleUp.selectPolicy !=
                'Disabled'
              message: "with minReplicas 0 the target could never wake: behavior.scaleUp.selectPolicy must not be Disabled"
              fieldPath: .behavior.scaleUp.selectPolicy
          status:
            description: >-
              What the operator measured and decided, what limits it, and when the replicas
              may change next. Only the operator writes the status.
            properties:
              asleepSince:
                description: "Since when the target has no replicas because there is no work. Absent while it has replicas, and while a person has scaled it to 0: that is a pause."
                format: date-time
                type: string
              conditions:
                description: "Ready, ScalingActive, AbleToScale and ScalingLimited, each with a reason and a message. With spec.membership also MembershipHealthy and MembershipStable. docs/reference/reasons.md explains the reasons. You can wait for a condition: kubectl wait --for=condition=Ready."
                items:
                  properties:
                    lastTransitionTime:
                      description: When the status last changed, for example from True to False.
                      format: date-time
                      type: string
                    message:
                      description: Details of the reason, with its numbers.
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
                    proposal:
                      description: >-
                        Replicas that this metric alone asks for. Absent if the metric could not be
                        read.
                      format: int32
                      type: integer
                    reading:
                      description: "Fresh, or why the number cannot be trusted: Stale, Missing, NotANumber, TooMany, Partial or Failed."
                      maxLength: 63
                      minLength: 1
                      type: string
                    reason:
                      description: "What is wrong with the reading or with the query. Examples: there was no answer in time, or the operator cannot check the age and coverage of the series."
                      maxLength: 512
                      type: string
                    since:
                      description: "Since when the reading has been in this state. Of a Fresh reading: since when it has lacked the load of some pods."
                      format: date-time
                      type: string
                    target:
                      description: >-
                        The target of the metric, as a quantity. Absent if this version of the operator
                        does not know this kind of metric.
                      maxLength: 64
                      type: string
                    targetType:
                      description: |-
                        Value: the answer of the query itself is compared with the target.

                        AverageValue: the answer divided by the replicas is compared with the target. With perPod, it is the average of the measured pods. Utilization: what the pods use, in percent of what they request.
                      maxLength: 63
                      type: string
                    value:
                      description: >-
                        The value that is compared with the target, as a quantity. With AverageValue it
                        is already divided by the replicas. With perPod it is the average of the
                        measured pods. Absent if there is no value.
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
                description: Replicas in the spec of the target when the operator last read it.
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
                  Replicas that the operator decided on. They differ from currentReplicas while a
                  change is being made, if a change is refused, or if mode is DryRun.
                format: int32
                type: integer
              history:
                description: "What the operator must remember after a restart: past recommendations and changes, in a compact format."
                maxLength: 12288
                type: string
              idleSince:
                description: Since when the target has replicas and no work. Only with minReplicas 0.
                format: date-time
                type: string
              lastReplicas:
                description: >-
                  Replicas of the target when this status was written. After a restart, the
                  operator compares them with the target to notice a change that others made meanwhile.
                format: int32
                type: integer
              lastScaleTime:
                description: When the operator last scaled the target.
                format: date-time
                type: string
              membership:
                description: >-
                  What the operator remembers of operations that have ended. In an operation, one
                  member leaves or joins, or the others forget one whose pod is gone. Absent
                  without spec.membership.
                properties:
                  abortedAt:
                    description: When the last scale down was taken back.
                    format: date-time
                    type: string
                  abortedGeneration:
                    description: >-
                      Generation of the spec when the last scale down was taken back. After an edit
                      of the spec, the next scale down can begin.
                    format: int64
                    type: integer
                  aborts:
                    description: >-
                      How many scale downs in a row were taken back. After three, no other begins
                      until a person edits the spec or sets the annotation metricautoscaler.dev/retry.
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  agreed:
                    description: >-
                      How many members the cluster had when they last listed each other. A member
                      that is being removed does not count. If the target has fewer replicas than this,
                      members were removed without a drain.
                    format: int32
                    type: integer
                  forgotten:
                    description: >-
                      Names in the annotation metricautoscaler.dev/forget that have had their effect.
                      Each name works once. To repeat it, remove the name and add it again.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 32
                    type: array
                  goal:
                    description: The number of replicas that the operator moves to, one member after the other.
                    format: int32
                    type: integer
                  lastId:
                    description: The ID of the last operation, for the annotation metricautoscaler.dev/retry.
                    maxLength: 128
                    type: string
                  lastResult:
                    description: When and how the last operation ended, in one sentence.
                    maxLength: 1024
                    type: string
                  unrepaired:
                    description: >-
                      Ordinals of members that were forgotten while other members were down. The
                      cluster may still assign data to them. So the operator makes the others forget them
                      again when no member is down.
                    items:
                      format: int32
                      type: integer
                    maxItems: 32
                    type: array
                type: object
              nextChangeTime:
                description: >-
                  The earliest time at which a change that now waits can be made. Absent if no
                  change waits, or if the end of the wait is unknown.
                format: date-time
                type: string
              notReadySince:
                description: >-
                  Since when the count of Ready replicas has been too low and not rising. The
                  summary says why. Absent for the first two minutes.
                format: date-time
                type: string
              observedAt:
                description: >-
                  When the operator observed what this status says. It writes the status when
                  something changes, not at every evaluation.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the spec that this status is about.
                format: int64
                type: integer
              operation:
                description: "The operation that is under way: one member leaves, joins or is forgotten. Absent if there is none."
                properties:
                  began:
                    description: When the operation began.
                    format: date-time
                    type: string
                  doing:
                    description: What the operator does and what it waits for, in one sentence.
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
                    description: The member, by its name in the cluster.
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
                    description: When this phase began.
                    format: date-time
                    type: string
                required:
                - id
                - kind
                - member
                - phase
                - record
                type: object
              readiness:
                description: >-
                  The peak number of Ready replicas, and since when there have been fewer. With
                  it the operator tells broken replicas from new ones, also after a restart. In a
                  compact format, and only with a value target.
                maxLength: 512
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
                description: The state in one sentence.
                maxLength: 1024
                type: string
              targetUID:
                description: >-
                  UID of the target that the history belongs to. If the target is deleted and
                  created again, a new history begins.
                maxLength: 128
                type: string
              targets:
                description: >-
                  Each metric as value/target, such as 173/100 (avg). kubectl get shows it as a
                  column.
                maxLength: 512
                type: string
              currentCPUUtilizationPercentage:
                description: Only in a HorizontalPodAutoscaler. Ignored.
                x-kubernetes-preserve-unknown-fields: true
            type: object
        required:
        - spec
        title: MetricAutoscaler
        type: object
    served: true
    storage: false
    subresources:
      status: {}
