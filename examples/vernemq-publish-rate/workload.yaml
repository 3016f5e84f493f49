# VerneMQ as a StatefulSet. It has no spec.replicas: the autoscaler owns that number.
#
# The members find each other through the Kubernetes API, hence the service account and its two RBAC permissions.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: vernemq
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: vernemq
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: vernemq
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: vernemq
subjects:
- kind: ServiceAccount
  name: vernemq
---
# Gives the pods their names, vernemq-0.vernemq-headless and so on, and Prometheus its targets.
apiVersion: v1
kind: Service
metadata:
  name: vernemq-headless
  labels:
    app.kubernetes.io/name: vernemq
spec:
  clusterIP: None
  # A member must be found by the others before it is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: vernemq
  ports:
  - name: mqtt
    port: 1883
  - name: metrics
    port: 8888
---
# For the clients.
apiVersion: v1
kind: Service
metadata:
  name: vernemq
  labels:
    app.kubernetes.io/name: vernemq
spec:
  selector:
    app.kubernetes.io/name: vernemq
  ports:
  - name: mqtt
    port: 1883
---
# Clients from everywhere; metrics and the management API from Prometheus and the operator; the rest among brokers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: vernemq
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: vernemq
  policyTypes: [Ingress]
  ingress:
  - ports:
    - port: mqtt
  - ports:
    - port: metrics
    from:
    - namespaceSelector:
        matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values: [metric-autoscaler, monitoring]
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: vernemq
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: vernemq
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: vernemq
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: vernemq
spec:
  serviceName: vernemq-headless
  # Kubernetes keeps the claims, so that no mistake deletes data. The operator deletes those of a member that has left.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: vernemq
  template:
    metadata:
      labels:
        app.kubernetes.io/name: vernemq
    spec:
      serviceAccountName: vernemq
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10000
        runAsGroup: 10000
        fsGroup: 10000
      containers:
      - name: vernemq
        image: vernemq/vernemq:2.2.0-alpine
        env:
        - name: MY_POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: MY_POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: DOCKER_VERNEMQ_DISCOVERY_KUBERNETES
          value: "1"
        - name: DOCKER_VERNEMQ_KUBERNETES_LABEL_SELECTOR
          value: app.kubernetes.io/name=vernemq
        # With this you accept the licence: https://docs.vernemq.com/installation/accepting-the-vernemq-eula
        - name: DOCKER_VERNEMQ_ACCEPT_EULA
          value: "yes"
        # For a trial only: clients need no password.
        - name: DOCKER_VERNEMQ_ALLOW_ANONYMOUS
          value: "on"
        # Otherwise a member that disappears without leaving would block the whole cluster.
        - name: DOCKER_VERNEMQ_ALLOW_REGISTER_DURING_NETSPLIT
          value: "on"
        - name: DOCKER_VERNEMQ_ALLOW_PUBLISH_DURING_NETSPLIT
          value: "on"
        - name: DOCKER_VERNEMQ_ALLOW_SUBSCRIBE_DURING_NETSPLIT
          value: "on"
        - name: DOCKER_VERNEMQ_ALLOW_UNSUBSCRIBE_DURING_NETSPLIT
          value: "on"
        # The management API, by which the operator makes a broker leave. The NetworkPolicy above says who reaches it.
        - name: DOCKER_VERNEMQ_HTTP_MODULE__VMQ_HTTP_MGMT_API__AUTH__MODE
          value: noauth
        ports:
        - name: mqtt
          containerPort: 1883
        - name: metrics
          containerPort: 8888
        - name: cluster
          containerPort: 44053
        - name: epmd
          containerPort: 4369
        # The kubelet restarts a broker that has left. It must not serve clients alone before its pod is removed, which
        # takes a moment, or half a minute if the operator has just crashed. The delay must also exceed a broker's start
        # time: the port opens before the broker has joined, and a broker that has had a client can no longer join.
        readinessProbe:
          initialDelaySeconds: 90
          # A leaving broker closes this port, and must drop out of the Service before its clients reconnect.
          # That takes about 6 s, in which it refuses its share of the connection attempts.
          periodSeconds: 2
          tcpSocket:
            port: mqtt
        # Not /health or the MQTT port, which fail during a leave.
        livenessProbe:
          initialDelaySeconds: 90
          timeoutSeconds: 5
          httpGet:
            path: /health/ping
            port: metrics
        volumeMounts:
        - name: data
          mountPath: /vernemq/data
        - name: log
          mountPath: /vernemq/log
      volumes:
      - name: log
        emptyDir: {}
  # Only one broker has each queued message. Without claims, a rolling update would lose all of them.
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 5Gi
