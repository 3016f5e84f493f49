apiVersion: apps/v1
kind: Deployment
metadata:
  name: metric-autoscaler
  namespace: metric-autoscaler
  labels: {app.kubernetes.io/name: metric-autoscaler}
spec:
  # One replica is the leader. The standby takes over at once after a shutdown, and about 30 s after a crash.
  replicas: 2
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app.kubernetes.io/name: metric-autoscaler}
  template:
    metadata:
      labels: {app.kubernetes.io/name: metric-autoscaler}
    spec:
      serviceAccountName: metric-autoscaler
      # If the nodes have several architectures and your image has one, add kubernetes.io/arch.
      nodeSelector: {kubernetes.io/os: linux}
      automountServiceAccountToken: false
      # The image sets the user. OpenShift assigns a range of users to each namespace, and rejects a pod that names
      # another.
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      # On SIGTERM, the operator finishes its writes and releases the Lease.
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector: {matchLabels: {app.kubernetes.io/name: metric-autoscaler}}
        matchLabelKeys: [pod-template-hash]
      # Zones are spread by affinity, because many clusters have no zones, and the scheduler ignores all spread
      # constraints for a node that lacks one of their keys (requireAllTopologies in podtopologyspread/scoring.go).
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: topology.kubernetes.io/zone
              labelSelector: {matchLabels: {app.kubernetes.io/name: metric-autoscaler}}
      containers:
      - name: metric-autoscaler
        image: localhost/metric-autoscaler
        imagePullPolicy: IfNotPresent
        envFrom:
        - configMapRef: {name: metric-autoscaler-source}
        env:
        - name: EXPORT_VALUES_FILE
          value: /etc/export-values/enabled
        - name: LOG_FORMAT
          value: json
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        ports:
        - name: metrics
          containerPort: 8080
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        # docs/guide/operate.md, "Resources and logs", says how many autoscalers fit into these limits.
        resources:
          requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi}
          limits: {cpu: "1", memory: 384Mi, ephemeral-storage: 512Mi}
        # Fails only if a restart would help: when the operator has stopped making progress.
        livenessProbe:
          httpGet: {path: /healthz, port: metrics}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 3
        # Both the leader and a standby are Ready.
        readinessProbe:
          httpGet: {path: /readyz, port: metrics}
          periodSeconds: 5
          timeoutSeconds: 5
        volumeMounts:
        - name: api-access
          mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          readOnly: true
        - name: export-values
          mountPath: /etc/export-values
          readOnly: true
      volumes:
      # The usual service account token, but mounted only in this container, and valid for one hour.
      - name: api-access
        projected:
          defaultMode: 0444
          sources:
          - serviceAccountToken: {path: token, expirationSeconds: 3600}
          - configMap:
              name: kube-root-ca.crt
              items: [{key: ca.crt, path: ca.crt}]
          - downwardAPI:
              items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]
      # config/monitoring creates this ConfigMap. The kubelet then adds its file to the running pods.
      - name: export-values
        projected:
          sources:
          - configMap: {name: metric-autoscaler-export-values, optional: true}
