# KEDA can run only the first trigger, so lint reports the other four as Invalid.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: worker}
spec:
  scaleTargetRef: {name: worker}
  minReplicaCount: 1
  triggers:
  - {type: cpu, metricType: Utilization, metadata: {value: '70'}}
  - {type: cron, metadata: {timezone: UTC, start: '06:30', end: '20:00', desiredReplicas: '2'}}
  - {type: cron, metadata: {timezone: Europe/Berln, start: 0 6 * * *, end: 0 20 * * *, desiredReplicas: '2'}}
  - {type: promethues, metadata: {query: sum(jobs), threshold: '10'}}
  - {type: prometheus, metadata: {query: sum(jobs), threshold: '10'}}    # no serverAddress
