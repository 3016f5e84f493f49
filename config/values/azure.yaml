# Chart values for Azure Monitor managed service for Prometheus. Replace the words in capitals. Not run against Azure.
#
# Azure's proxy cannot be limited to 127.0.0.1, and listens on the pod's address too. The chart's NetworkPolicy admits no
# connection to its port, so use a cluster that enforces NetworkPolicies.
#
# According to its source code, the proxy stops refreshing its token after one failure, and still passes its health
# check. If all queries keep failing with HTTP 401, restart the operator's pods.
prometheus:
  url: http://127.0.0.1:8082
serviceAccount:
  # The identity needs the role Monitoring Data Reader, and a federated credential for the ServiceAccount
  # metric-autoscaler.
  annotations: {azure.workload.identity/client-id: CLIENT-ID}
podLabels: {azure.workload.identity/use: "true"}
extraContainers:
- name: proxy
  image: mcr.microsoft.com/azuremonitor/auth-proxy/prod/aad-auth-proxy/images/aad-auth-proxy:0.1.0-main-04-10-2024-7067ac84
  env:
  - {name: TARGET_HOST, value: "https://QUERY-ENDPOINT"}
  - {name: AUDIENCE, value: "https://prometheus.monitor.azure.com/.default"}
  - {name: LISTENING_PORT, value: "8082"}
  securityContext:
    runAsUser: 65532
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 128Mi}
strict:
  # For strict.enabled: the service and Microsoft Entra ID.
  egress:
  - ports: [{protocol: TCP, port: 443}]
