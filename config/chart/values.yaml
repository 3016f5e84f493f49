# The source named "default": the one that a query goes to unless it names another.
prometheus:
  # The address of Prometheus, such as http://prometheus-operated.monitoring:9090. Leave it empty if you only scale on CPU, memory or adapters.
  url: ""
  # Headers of every query. "{namespace}" becomes the namespace of the autoscaler: {X-Scope-OrgID: "{namespace}"}
  headers: {}
  # URL parameters of every query: {nocache: 1}
  parameters: {}
  # A file with a token. Credentials are files of `secrets` or `configMaps`, such as /etc/secrets/prometheus-login/token.
  bearerTokenFile: ""
  # Headers whose values are in files: {Authorization: /etc/secrets/prometheus-login/header}
  headerFiles: {}
  # A file with the server's CA. It is not needed for a certificate from a public CA.
  caFile: ""
  # A client certificate, for mutual TLS.
  clientCertificateFile: ""
  # The key of that certificate.
  clientKeyFile: ""

# Further sources. Each has the fields of `prometheus`, a name, and the namespaces that may use it:
# - {name: default, namespaces: [platform]}    # the namespaces that may use `prometheus`
# - {name: team-a, namespaces: [shop, blog], url: "http://prometheus.team-a:9090"}
sources: []

# Who may add or change a query, besides cluster administrators (docs/guide/install.md).
allowQueries:
  # Groups that may add or change a query, and so read every series of the sources: [shop-developers]
  groups: []
  # The same for service accounts, as NAMESPACE:NAME: ["ci:deployer"]
  serviceAccounts: []

# Names of Secrets in the operator's namespace. Each is mounted at /etc/secrets/NAME.
secrets: []
# The same for ConfigMaps, at /etc/configmaps/NAME.
configMaps: []

image:
  # The operator's image, without its tag.
  repository: localhost/metric-autoscaler
  # TAG, or TAG@sha256:DIGEST. Empty: the version of the chart.
  tag: ""
  # Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
  # Names of the Secrets for the registry.
  pullSecrets: []

# Watch only the namespace of the release, and install nothing outside it (docs/guide/install.md).
namespaced: false

strict:
  # Limit the operator's egress.
  enabled: false
  # Addresses of the API server, such as 192.0.2.10/32. Without them, ports 443 and 6443 of every address are open.
  apiServer: []
  # Further egress rules of the NetworkPolicy. Already open: DNS, and port 9090 in monitoring.namespace.
  egress: []

monitoring:
  # The namespace of your Prometheus. Only its pods can reach the operator's metrics.
  namespace: monitoring
  # A ServiceMonitor, alerts, a Grafana dashboard, and the queries' results at /metrics. Needs the Prometheus Operator.
  enabled: false
  # Labels of these objects. kube-prometheus-stack requires {release: ITS-RELEASE}.
  labels: {}
  # The URL of this repository, as the base of the alerts' runbook_url.
  runbooks: ""
  # The label that has an autoscaler's namespace after the scrape. On OpenShift: exported_namespace.
  namespaceLabel: namespace
  # For the manifests of kube-prometheus (not the chart): lets Prometheus find the operator, and admits the operator.
  kubePrometheus: false

# For autoscalers with spec.membership (docs/guide/stateful.md).
members:
  # The namespaces that have such autoscalers. The membership role is bound in each that exists.
  namespaces: []
  # Also let the operator list nodes, which it needs to make a cluster forget a member that was not drained.
  clusterRights: false
  # `name` is the credential's name in the profile, and `namespace` is the autoscaler's. The Secret is in the operator's
  # namespace.
  # - {namespace: messaging, name: vernemq-api-key, secret: vernemq-api, key: key}
  credentials: []
  # The same for Secrets with ca.crt, and optionally tls.crt and tls.key.
  # - {namespace: messaging, name: etcd-client, secret: etcd-client}
  certificates: []

# For autoscalers of Deployments with spec.busyPods (docs/guide/queue-workers.md).
busyPods:
  # The namespaces in which the operator may patch pods. An admission policy confines that to the deletion cost.
  namespaces: []

# Targets other than Deployments, StatefulSets and ReplicaSets: [{group: argoproj.io, resource: rollouts}]
otherKinds: []

# Any other flag, as its variable (docs/reference/operator.md): {MAX_MODE: dryrun}
env: {}

# Sidecars of the operator, such as a proxy that signs queries. ../values has them for Amazon, Google and Azure. The
# operator uses port 8080.
extraContainers: []
serviceAccount:
  # For a cloud's workload identity: {eks.amazonaws.com/role-arn: ROLE}
  annotations: {}

# One replica is the leader, and the others are standbys.
replicas: 2
resources:
  # The requests of the operator's container.
  requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi}
  # Its limits. docs/guide/operate.md says when to raise them.
  limits: {cpu: "1", memory: 384Mi, ephemeral-storage: 512Mi}
# Added to kubernetes.io/os: linux.
nodeSelector: {}
# The tolerations of the operator's pods.
tolerations: []
# Replaces the default, which prefers different zones.
affinity: {}
# Replaces the default, which prefers different nodes.
topologySpreadConstraints: []
# The PriorityClass of the operator's pods.
priorityClassName: ""
# Each field replaces that of the default, which meets the Pod Security Standard `restricted`: {runAsUser: 1000}
podSecurityContext: {}
# The same for the operator's container.
containerSecurityContext: {}
# Further volumes of the operator's pods.
extraVolumes: []
# Further volume mounts of the operator's container.
extraVolumeMounts: []
# Labels of the pods, and of every object except the CRDs. They do not replace the chart's own labels.
commonLabels: {}
# Further labels of the operator's pods.
podLabels: {}
# Annotations of the operator's pods.
podAnnotations: {}
