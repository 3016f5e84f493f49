# Unit tests of config/monitoring/prometheus_rule.yaml, run by promtool. Each alert must fire on its cause, and not earlier.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
- name: no replica is the leader
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_leader{instance="a",namespace="metric-autoscaler"}', values: '1x10 0x20'}
  - {series: 'metric_autoscaler_leader{instance="b",namespace="metric-autoscaler"}', values: '0x30'}
  alert_rule_test:
  - {alertname: MetricAutoscalerNoLeader, eval_time: 10m}
  - {alertname: MetricAutoscalerNoLeader, eval_time: 12m}
  - alertname: MetricAutoscalerNoLeader
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: metric-autoscaler}
      exp_annotations:
        summary: No replica of the operator in metric-autoscaler is the leader, so nothing is scaled.
        runbook_url: docs/guide/operate.md#metricautoscalernoleader
- name: one of two namespaced installations has no leader
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_leader{instance="a",namespace="shop"}', values: '1x30'}
  - {series: 'metric_autoscaler_leader{instance="b",namespace="shop"}', values: '0x30'}
  - {series: 'metric_autoscaler_leader{instance="c",namespace="bank"}', values: '1x10 0x20'}
  - {series: 'metric_autoscaler_leader{instance="d",namespace="bank"}', values: '0x30'}
  alert_rule_test:
  - {alertname: MetricAutoscalerNoLeader, eval_time: 12m}
  - alertname: MetricAutoscalerNoLeader
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: bank}
      exp_annotations:
        summary: No replica of the operator in bank is the leader, so nothing is scaled.
        runbook_url: docs/guide/operate.md#metricautoscalernoleader
- name: no replica is scraped
  interval: 1m
  input_series:
  - {series: unrelated, values: '1x10'}
  alert_rule_test:
  - alertname: MetricAutoscalerNoLeader
    eval_time: 5m
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: No replica of the operator is the leader, so nothing is scaled.
        runbook_url: docs/guide/operate.md#metricautoscalernoleader
- name: 2% of evaluations are late
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_evaluation_lateness_seconds_bucket{le="5.0"}', values: '0+100x10 1098+98x20'}
  - {series: 'metric_autoscaler_evaluation_lateness_seconds_bucket{le="10.0"}', values: '0+100x30'}
  - {series: 'metric_autoscaler_evaluation_lateness_seconds_bucket{le="+Inf"}', values: '0+100x30'}
  alert_rule_test:
  - {alertname: MetricAutoscalerLate, eval_time: 10m}
  - alertname: MetricAutoscalerLate
    eval_time: 28m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: One evaluation in a hundred begins more than 5 seconds late.
        runbook_url: docs/guide/operate.md#metricautoscalerlate
- name: API requests queue briefly, and later for a long time
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_api_queue_wait_seconds{namespace="ops"}', values: '0 60 0x8 90 0 90x10'}
  alert_rule_test:
  - {alertname: MetricAutoscalerOverloaded, eval_time: 7m}
  - alertname: MetricAutoscalerOverloaded
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: ops}
      exp_annotations:
        summary: Requests wait up to 1m 30s for the API server, so workloads are scaled late.
        runbook_url: docs/guide/operate.md#metricautoscaleroverloaded
- name: one panic
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_evaluations_total{outcome="panicked"}', values: '0x10 1x40'}
  alert_rule_test:
  - {alertname: MetricAutoscalerPanicked, eval_time: 10m}
  - alertname: MetricAutoscalerPanicked
    eval_time: 12m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: An evaluation panicked. The autoscaler is tried again, later each time; others are not affected.
        runbook_url: docs/guide/operate.md#metricautoscalerpanicked
  - {alertname: MetricAutoscalerPanicked, eval_time: 40m}
- name: an autoscaler stays unready across a leader change, and is then deleted
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{instance="a",namespace="shop",name="web",type="Ready",status="False",reason="TargetNotFound"}
    values: '1x10'
  - series: metric_autoscaler_condition{instance="b",namespace="shop",name="web",type="Ready",status="False",reason="TargetNotFound"}
    values: '_x10 1x10 stale'
  - series: metric_autoscaler_condition{instance="a",namespace="shop",name="db",type="Ready",status="True",reason="ValidMetricFound"}
    values: '1x30'
  alert_rule_test:
  - {alertname: MetricAutoscalerNotReady, eval_time: 14m}
  - alertname: MetricAutoscalerNotReady
    eval_time: 16m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: 'shop/web is not Ready, or has no usable metric; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalernotready
  - {alertname: MetricAutoscalerNotReady, eval_time: 25m}
- name: an autoscaler stays unready while the reason changes
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="Ready",status="False",reason="SourceTimeout"}
    values: '1x7 stale _x7 1x10'
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="Ready",status="False",reason="SourceUnavailable"}
    values: '_x8 1x7 stale'
  alert_rule_test:
  - {alertname: MetricAutoscalerNotReady, eval_time: 14m}
  - alertname: MetricAutoscalerNotReady
    eval_time: 18m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: 'shop/web is not Ready, or has no usable metric; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalernotready
- name: an autoscaler is Ready without a usable metric
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="Ready",status="True",reason="NoUsableMetric"}
    values: '1x20'
  alert_rule_test:
  - alertname: MetricAutoscalerNotReady
    eval_time: 16m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: 'shop/web is not Ready, or has no usable metric; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalernotready
- name: the check for conflicting autoscalers never completes
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="Ready",status="Unknown",reason="WaitingForCache"}
    values: '1x20'
  alert_rule_test:
  - {alertname: MetricAutoscalerNotReady, eval_time: 14m}
  - alertname: MetricAutoscalerNotReady
    eval_time: 16m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: 'shop/web is not Ready, or has no usable metric; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalernotready
- name: one target is contended every twelve minutes, and another only once
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="Ready",status="False",reason="Contended"}
    values: '1x9 stale _x1 1x9 stale _x1 1x9 stale _x1 1x9 stale _x10'
  - series: metric_autoscaler_condition{namespace="shop",name="db",type="Ready",status="False",reason="Contended"}
    values: '1x9 stale _x40'
  alert_rule_test:
  - {alertname: MetricAutoscalerContended, eval_time: 29m}
  - alertname: MetricAutoscalerContended
    eval_time: 35m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: 'Another controller keeps changing the replica count of the target of shop/web.'
        runbook_url: docs/guide/operate.md#metricautoscalercontended
- name: a tool goes on resetting one target every five minutes without a quick fight, and stops resetting another
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="ReplicasKept",status="False",reason="RepeatedResets"}
    values: '1x40'
  - series: metric_autoscaler_condition{namespace="shop",name="db",type="Ready",status="False",reason="Contended"}
    values: '1x2 stale _x40'
  - series: metric_autoscaler_condition{namespace="shop",name="db",type="ReplicasKept",status="False",reason="RepeatedResets"}
    values: '1x25 stale _x15'
  alert_rule_test:
  - alertname: MetricAutoscalerContended
    eval_time: 35m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: 'Another controller keeps changing the replica count of the target of shop/web.'
        runbook_url: docs/guide/operate.md#metricautoscalercontended
- name: a metric blocks scale-down
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="ScalingLimited",status="True",reason="ScaleDownBlockedByMetric"}
    values: '1x20 stale _x40'
  # The other metrics then fail too. That changes the reason, but must not reset the alert.
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="ScalingLimited",status="True",reason="NoUsableMetric"}
    values: '_x20 1x40'
  alert_rule_test:
  - {alertname: MetricAutoscalerScaleDownBlocked, eval_time: 29m}
  - alertname: MetricAutoscalerScaleDownBlocked
    eval_time: 31m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: A metric that cannot be trusted keeps shop/web from scaling down.
        runbook_url: docs/guide/operate.md#metricautoscalerscaledownblocked
- name: the replica count cannot be written
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="AbleToScale",status="False",reason="FailedUpdateScale"}
    values: '1x10'
  alert_rule_test:
  - {alertname: MetricAutoscalerCannotScale, eval_time: 4m}
  - alertname: MetricAutoscalerCannotScale
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: The replica count of the target of shop/web cannot be written.
        runbook_url: docs/guide/operate.md#metricautoscalercannotscale
- name: the maximum is too low
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="ScalingLimited",status="True",reason="TooManyReplicas"}
    values: '1x40'
  alert_rule_test:
  - {alertname: MetricAutoscalerAtMaximum, eval_time: 29m}
  - alertname: MetricAutoscalerAtMaximum
    eval_time: 31m
    exp_alerts:
    - exp_labels: {severity: info, namespace: shop, name: web}
      exp_annotations:
        summary: shop/web would scale beyond maxReplicas.
        runbook_url: docs/guide/operate.md#metricautoscaleratmaximum
- name: a forecast stays unavailable for changing reasons, another only loads briefly, and a schedule is invalid
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="ForecastAvailable",status="Unknown",reason="LoadingHistory"}
    values: '1x10 stale'
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="ForecastAvailable",status="False",reason="HistoryQueryFailed"}
    values: '_x10 1x30'
  - series: metric_autoscaler_condition{namespace="shop",name="api",type="ForecastAvailable",status="Unknown",reason="LoadingHistory"}
    values: '1x10 stale'
  - series: metric_autoscaler_condition{namespace="shop",name="api",type="SchedulesValid",status="False",reason="InvalidSchedule"}
    values: '1x40'
  alert_rule_test:
  - {alertname: MetricAutoscalerForecastUnavailable, eval_time: 29m}
  - alertname: MetricAutoscalerForecastUnavailable
    eval_time: 31m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: shop/web scales without its forecast; kubectl describe shows why.
        runbook_url: docs/guide/operate.md#metricautoscalerforecastunavailable
  - alertname: MetricAutoscalerScheduleInvalid
    eval_time: 16m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: api}
      exp_annotations:
        summary: shop/api ignores a schedule or its time zone; kubectl describe shows why.
        runbook_url: docs/guide/operate.md#metricautoscalerscheduleinvalid
- name: the queries of busyPods and maxReplicasFrom fail, and a wait or a cap is no problem
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="AbleToSelectPods",status="False",reason="CannotMarkPods"}
    values: '1x40'
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="ReplicaCapAvailable",status="False",reason="CapQueryFailed"}
    values: '1x40'
  - series: metric_autoscaler_condition{namespace="shop",name="web",type="ScalingLimited",status="True",reason="WaitingForBusyPods"}
    values: '1x40'
  - series: metric_autoscaler_condition{namespace="shop",name="api",type="ScalingLimited",status="True",reason="CappedByQuery"}
    values: '1x40'
  alert_rule_test:
  - {alertname: MetricAutoscalerScaleDownBlocked, eval_time: 40m}
  - {alertname: MetricAutoscalerAtMaximum, eval_time: 40m}
  - alertname: MetricAutoscalerCannotSelectPods
    eval_time: 16m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: shop/web cannot remove idle pods first; kubectl describe shows why.
        runbook_url: docs/guide/operate.md#metricautoscalercannotselectpods
  - alertname: MetricAutoscalerCapUnavailable
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: web}
      exp_annotations:
        summary: shop/web cannot read maxReplicasFrom, and may scale without its cap.
        runbook_url: docs/guide/operate.md#metricautoscalercapunavailable
- name: most queries time out, and abandoned probes and invalid queries do not count
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_queries_total{source="team-a",kind="query",outcome="answered"}', values: '0+10x40'}
  - {series: 'metric_autoscaler_queries_total{source="team-a",kind="query",outcome="abandoned"}', values: '0x20 0+30x20'}
  - {series: 'metric_autoscaler_queries_total{source="team-a",kind="probe",outcome="abandoned"}', values: '0+5x40'}
  - {series: 'metric_autoscaler_queries_total{source="team-a",kind="query",outcome="bad_query"}', values: '0+30x20 600x20'}
  - {series: 'metric_autoscaler_queries_total{source="default",kind="query",outcome="answered"}', values: '0+900x40'}
  alert_rule_test:
  - {alertname: MetricAutoscalerSourceFailing, eval_time: 20m}
  - alertname: MetricAutoscalerSourceFailing
    eval_time: 38m
    exp_alerts:
    - exp_labels: {severity: warning, source: team-a}
      exp_annotations:
        summary: More than half of the queries to the source team-a fail.
        runbook_url: docs/guide/operate.md#metricautoscalersourcefailing
- name: the sources file stays invalid
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_sources_outdated{namespace="metric-autoscaler"}', values: '0x5 1x10'}
  alert_rule_test:
  - {alertname: MetricAutoscalerSourcesOutdated, eval_time: 8m}
  - alertname: MetricAutoscalerSourcesOutdated
    eval_time: 12m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: metric-autoscaler}
      exp_annotations:
        summary: The sources file is invalid. The last valid version stays in use, but no new pod of the operator can start.
        runbook_url: docs/guide/operate.md#metricautoscalersourcesoutdated
- name: API requests fail, and conflicts do not count as failures
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_api_requests_total{verb="patch",resource="x",code="200"}', values: '0+10x40'}
  - {series: 'metric_autoscaler_api_requests_total{verb="patch",resource="x",code="409"}', values: '0+10x40'}
  - {series: 'metric_autoscaler_api_requests_total{verb="patch",resource="x",code="none"}', values: '0x20 0+10x20'}
  alert_rule_test:
  - {alertname: MetricAutoscalerApiServerFailing, eval_time: 20m}
  - alertname: MetricAutoscalerApiServerFailing
    eval_time: 38m
    exp_alerts:
    - exp_labels: {severity: warning, resource: x}
      exp_annotations:
        summary: More than a fifth of the requests to the API server for x fail.
        runbook_url: docs/guide/operate.md#metricautoscalerapiserverfailing
- name: an RBAC permission is missing
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_api_requests_total{verb="list",resource="widgets",code="403"}', values: '0+1x40'}
  alert_rule_test:
  - {alertname: MetricAutoscalerForbidden, eval_time: 10m}
  - alertname: MetricAutoscalerForbidden
    eval_time: 30m
    exp_alerts:
    - exp_labels: {severity: warning, verb: list, resource: widgets}
      exp_annotations:
        summary: The operator may not list widgets, because an RBAC permission is missing or an admission policy denies it.
        runbook_url: docs/guide/operate.md#metricautoscalerforbidden
- name: namespaces with autoscalers keep being deleted
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_api_requests_total{verb="create",resource="events",code="403"}', values: '0+1x40'}
  alert_rule_test:
  - {alertname: MetricAutoscalerForbidden, eval_time: 30m}
- name: an autoscaler of a forbidden kind is deleted after three minutes
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_api_requests_total{verb="list",resource="widgets",code="403"}', values: '1 6 8 10x40'}
  alert_rule_test:
  - {alertname: MetricAutoscalerForbidden, eval_time: 16m}
- name: a list of events is denied every five minutes
  interval: 1m
  input_series:
  - series: metric_autoscaler_api_requests_total{verb="list",resource="events",code="403"}
    values: '1x4 2x4 3x4 4x4 5x4 6x4'
  alert_rule_test:
  - alertname: MetricAutoscalerForbidden
    eval_time: 24m
    exp_alerts:
    - exp_labels: {severity: warning, verb: list, resource: events}
      exp_annotations:
        summary: The operator may not list events, because an RBAC permission is missing or an admission policy denies it.
        runbook_url: docs/guide/operate.md#metricautoscalerforbidden
- name: a member does not respond
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="mq",name="broker",type="MembershipHealthy",status="False",reason="MemberSilent"}
    values: '1x30'
  - series: metric_autoscaler_condition{namespace="mq",name="other",type="MembershipHealthy",status="True",reason="MembersAgree"}
    values: '1x30'
  alert_rule_test:
  - {alertname: MetricAutoscalerMembersUnhealthy, eval_time: 14m}
  - alertname: MetricAutoscalerMembersUnhealthy
    eval_time: 16m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: mq, name: broker}
      exp_annotations:
        summary: 'No member of mq/broker may leave; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscalermembersunhealthy
- name: a member starts to leave and gets stuck
  interval: 1m
  input_series:
  - series: metric_autoscaler_condition{namespace="mq",name="broker",type="MembershipStable",status="False",reason="MemberLeaving"}
    values: '1x20 stale'
  - series: metric_autoscaler_condition{namespace="mq",name="broker",type="MembershipStable",status="False",reason="StepStalled"}
    values: '_x20 1x20'
  alert_rule_test:
  - {alertname: MetricAutoscalerOperationStuck, eval_time: 29m}
  - alertname: MetricAutoscalerOperationStuck
    eval_time: 32m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: mq, name: broker}
      exp_annotations:
        summary: 'A member of mq/broker cannot leave or join; kubectl describe shows why.'
        runbook_url: docs/guide/operate.md#metricautoscaleroperationstuck
- name: the operator's clock is behind
  interval: 1m
  input_series:
  - {series: 'metric_autoscaler_clock_skew_seconds{instance="a"}', values: '-60x30'}
  alert_rule_test:
  - {alertname: MetricAutoscalerClockSkew, eval_time: 9m}
  - alertname: MetricAutoscalerClockSkew
    eval_time: 12m
    exp_alerts:
    - exp_labels: {severity: warning, instance: a}
      exp_annotations:
        summary: The clocks of the operator and of the API server are 1m 0s apart.
        runbook_url: docs/guide/operate.md#metricautoscalerclockskew
