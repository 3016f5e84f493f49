# Chart values for Google Cloud Managed Service for Prometheus. Replace the words in capitals. Not run against Google.
#
# According to its documentation, the service does not support the `rate` of a gauge, which the autoscalers for Kafka and
# Sidekiq in examples/queue-systems.md use.
prometheus:
  url: http://127.0.0.1:9090
serviceAccount:
  # The account needs roles/monitoring.viewer, and must let the ServiceAccount metric-autoscaler impersonate it.
  annotations: {iam.gke.io/gcp-service-account: ACCOUNT@PROJECT.iam.gserviceaccount.com}
extraContainers:
- name: proxy
  image: gke.gcr.io/prometheus-engine/frontend:v0.15.3-gke.0
  args: [--web.listen-address=127.0.0.1:9090, --query.project-id=PROJECT]
  securityContext:
    runAsUser: 65532
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 128Mi}
strict:
  # For strict.enabled: the service, and GKE's metadata server.
  egress:
  - ports: [{protocol: TCP, port: 443}]
  - {to: [{ipBlock: {cidr: 169.254.169.252/32}}], ports: [{protocol: TCP, port: 988}]}
  - {to: [{ipBlock: {cidr: 169.254.169.254/32}}], ports: [{protocol: TCP, port: 80}]}
