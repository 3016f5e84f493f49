# `spec` is a Prometheus rule file: without the Prometheus Operator, load it as one. docs/guide/operate.md has a runbook
# for each alert.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: metric-autoscaler
  namespace: metric-autoscaler
  labels: {app.kubernetes.io/name: metric-autoscaler}
  annotations:
    # The prefix of each runbook_url: the URL of this repository, with a trailing slash.
    metricautoscaler.dev/runbooks: ""
spec:
  groups:
  - name: metric-autoscaler
    rules:
    - alert: MetricAutoscalerNoLeader
      # One alert for each installation (config/namespaced). Here `namespace` is the scrape target's label.
      # An alert without that label means that no operator is scraped. While another installation is scraped, the
      # alert misses one that is not.
      expr: sum by (namespace) (metric_autoscaler_leader) == 0 or absent(metric_autoscaler_leader)
      for: 3m
      labels: {severity: critical}
      annotations:
        summary: No replica of the operator{{ with $labels.namespace }} in {{ . }}{{ end }} is the leader, so nothing is scaled.
        runbook_url: docs/guide/operate.md#metricautoscalernoleader
    - alert: MetricAutoscalerLate
      expr: histogram_quantile(0.99, sum by (le) (rate(metric_autoscaler_evaluation_lateness_seconds_bucket[5m]))) > 5
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: One evaluation in a hundred begins more than 5 seconds late.
        runbook_url: docs/guide/operate.md#metricautoscalerlate
    - alert: MetricAutoscalerOverloaded
      # Autoscalers leave the queue for a moment to evaluate.
      expr: max by (namespace) (max_over_time(metric_autoscaler_api_queue_wait_seconds[2m])) > 30
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: Requests wait up to {{ $value | humanizeDuration }} for the API server, so workloads are scaled late.
        runbook_url: docs/guide/operate.md#metricautoscaleroverloaded
    - alert: MetricAutoscalerPanicked
      expr: sum(increase(metric_autoscaler_evaluations_total{outcome="panicked"}[15m])) > 0
      labels: {severity: warning}
      annotations:
        summary: An evaluation panicked. The autoscaler is tried again, later each time; others are not affected.
        runbook_url: docs/guide/operate.md#metricautoscalerpanicked
    - alert: MetricAutoscalerNotReady
      # Ignores the reason, because a change from one failure to another is not a recovery. By default,
      # an autoscaler without a usable metric is Ready.
      expr: >-
        max by (namespace, name) (metric_autoscaler_condition{type="Ready", status!="True"}
        or metric_autoscaler_condition{type="Ready", reason="NoUsableMetric"}) == 1
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: '{{ $labels.namespace }}/{{ $labels.name }} is not Ready, or has no usable metric; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalernotready
    - alert: MetricAutoscalerContended
      # The autoscaler turns Ready soon after each conflict, so the range must span several conflicts.
      expr: >-
        max by (namespace, name)
        (max_over_time(metric_autoscaler_condition{type="Ready", reason="Contended"}[15m])) == 1
        or max by (namespace, name) (metric_autoscaler_condition{type="ReplicasKept", status="False"}) == 1
      for: 30m
      labels: {severity: warning}
      annotations:
        summary: 'Another controller keeps changing the replica count of the target of {{ $labels.namespace }}/{{ $labels.name }}.'
        runbook_url: docs/guide/operate.md#metricautoscalercontended
    - alert: MetricAutoscalerScaleDownBlocked
      expr: >-
        max by (namespace, name)
        (metric_autoscaler_condition{type="ScalingLimited", reason=~"ScaleDownBlockedByMetric|ScaleDownLimitedByMetric|NoUsableMetric"}) == 1
      for: 30m
      labels: {severity: warning}
      annotations:
        summary: A metric that cannot be trusted keeps {{ $labels.namespace }}/{{ $labels.name }} from scaling down.
        runbook_url: docs/guide/operate.md#metricautoscalerscaledownblocked
    - alert: MetricAutoscalerCannotScale
      expr: >-
        max by (namespace, name)
        (metric_autoscaler_condition{type="AbleToScale", status="False", reason="FailedUpdateScale"}) == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: The replica count of the target of {{ $labels.namespace }}/{{ $labels.name }} cannot be written.
        runbook_url: docs/guide/operate.md#metricautoscalercannotscale
    - alert: MetricAutoscalerAtMaximum
      expr: >-
        max by (namespace, name) (metric_autoscaler_condition{type="ScalingLimited", reason="TooManyReplicas"}) == 1
      for: 30m
      labels: {severity: info}
      annotations:
        summary: '{{ $labels.namespace }}/{{ $labels.name }} would scale beyond maxReplicas.'
        runbook_url: docs/guide/operate.md#metricautoscaleratmaximum
    - alert: MetricAutoscalerForecastUnavailable
      expr: max by (namespace, name) (metric_autoscaler_condition{type="ForecastAvailable", status!="True"}) == 1
      for: 30m
      labels: {severity: warning}
      annotations:
        summary: '{{ $labels.namespace }}/{{ $labels.name }} scales without its forecast; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalerforecastunavailable
    - alert: MetricAutoscalerScheduleInvalid
      expr: max by (namespace, name) (metric_autoscaler_condition{type="SchedulesValid", status="False"}) == 1
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: '{{ $labels.namespace }}/{{ $labels.name }} ignores a schedule or its time zone; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalerscheduleinvalid
    - alert: MetricAutoscalerCannotSelectPods
      expr: max by (namespace, name) (metric_autoscaler_condition{type="AbleToSelectPods", status="False"}) == 1
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: '{{ $labels.namespace }}/{{ $labels.name }} cannot remove idle pods first; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalercannotselectpods
    - alert: MetricAutoscalerCapUnavailable
      expr: max by (namespace, name) (metric_autoscaler_condition{type="ReplicaCapAvailable", status="False"}) == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: '{{ $labels.namespace }}/{{ $labels.name }} cannot read maxReplicasFrom, and may scale without its cap.'
        runbook_url: docs/guide/operate.md#metricautoscalercapunavailable
    - alert: MetricAutoscalerSourceFailing
      expr: >-
        sum by (source) (rate(metric_autoscaler_queries_total{outcome=~"unreachable|timeout|unauthorized|unavailable|http_status|malformed_answer"}[5m])
        or rate(metric_autoscaler_queries_total{kind="query", outcome="abandoned"}[5m]))
        / sum by (source) (rate(metric_autoscaler_queries_total[5m])) > 0.5
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: More than half of the queries to the source {{ $labels.source }} fail.
        runbook_url: docs/guide/operate.md#metricautoscalersourcefailing
    - alert: MetricAutoscalerSourcesOutdated
      expr: max by (namespace) (metric_autoscaler_sources_outdated) == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: The sources file is invalid. The last valid version stays in use, but no new pod of the operator can start.
        runbook_url: docs/guide/operate.md#metricautoscalersourcesoutdated
    - alert: MetricAutoscalerApiServerFailing
      expr: >-
        sum by (resource) (rate(metric_autoscaler_api_requests_total{code=~"5..|429|none"}[5m]))
        / sum by (resource) (rate(metric_autoscaler_api_requests_total[5m])) > 0.2
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: More than a fifth of the requests to the API server for {{ $labels.resource }} fail.
        runbook_url: docs/guide/operate.md#metricautoscalerapiserverfailing
    - alert: MetricAutoscalerForbidden
      # A terminating namespace rejects new events with 403. The range is shorter than `for`, so that a brief series of
      # denials does not fire, but longer than the five minutes between retries. The alert therefore misses the denied
      # writes of an autoscaler whose interval exceeds ten minutes. Rejected events are counted in
      # metric_autoscaler_events_total{outcome="failed"}.
      expr: >-
        sum by (verb, resource) (increase(metric_autoscaler_api_requests_total{code="403"}[10m])
        unless metric_autoscaler_api_requests_total{verb="create", resource="events"}) > 0
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: The operator may not {{ $labels.verb }} {{ $labels.resource }}, because an RBAC permission is missing or an admission policy denies it.
        runbook_url: docs/guide/operate.md#metricautoscalerforbidden
    - alert: MetricAutoscalerMembersUnhealthy
      expr: >-
        max by (namespace, name)
        (metric_autoscaler_condition{type="MembershipHealthy", status="False"}) == 1
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: 'No member of {{ $labels.namespace }}/{{ $labels.name }} may leave; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalermembersunhealthy
    - alert: MetricAutoscalerOperationStuck
      expr: >-
        max by (namespace, name)
        (metric_autoscaler_condition{type=~"MembershipStable|ScalingLimited", reason=~"TakingBack|StepStalled|InDoubt|NotProven|LeaverServesAlone|NobodyAffirms|LeaverLingers|LeftAndStays|NodeNotLost|JoinStalled|StaleClaim|TargetReplaced|OperationUnreadable|ShrinkHeld|QuorumAtRisk"})
        == 1
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: 'A member of {{ $labels.namespace }}/{{ $labels.name }} cannot leave or join; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscaleroperationstuck
    - alert: MetricAutoscalerClockSkew
      expr: max by (instance) (abs(metric_autoscaler_clock_skew_seconds)) > 5
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: The clocks of the operator and of the API server are {{ $value | humanizeDuration }} apart.
        runbook_url: docs/guide/operate.md#metricautoscalerclockskew
