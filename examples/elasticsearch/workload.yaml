# Elasticsearch as an autoscaled StatefulSet. It has no spec.replicas, because the autoscaler owns that field.
#
# Gives the nodes their names, elasticsearch-0.elasticsearch and so on.
apiVersion: v1
kind: Service
metadata:
  name: elasticsearch
  labels:
    app.kubernetes.io/name: elasticsearch
spec:
  clusterIP: None
  # A node must be found by the others before it is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: elasticsearch
  ports:
  - name: http
    port: 9200
  - name: transport
    port: 9300
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: elasticsearch
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: elasticsearch
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: elasticsearch
spec:
  serviceName: elasticsearch
  # After a stop of all nodes, a majority of them must start to elect a master.
  podManagementPolicy: Parallel
  # Kubernetes keeps the claims, so that no mistake deletes data. The operator deletes those of a member that has left.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: elasticsearch
  template:
    metadata:
      labels:
        app.kubernetes.io/name: elasticsearch
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      containers:
      - name: elasticsearch
        image: docker.elastic.co/elasticsearch/elasticsearch:9.1.0
        env:
        - name: node.name
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: cluster.name
          value: elasticsearch
        - name: discovery.seed_hosts
          value: elasticsearch
        # Only for the first start: see README.md. With this setting, a node that has lost its data may form a second cluster.
        - name: cluster.initial_master_nodes
          valueFrom:
            configMapKeyRef: {name: elasticsearch-bootstrap, key: nodes, optional: true}
        - name: node.store.allow_mmap
          value: "false"
        - name: xpack.security.enabled
          value: "false"
        ports:
        - name: http
          containerPort: 9200
        - name: transport
          containerPort: 9300
        readinessProbe:
          httpGet:
            path: /_cluster/health?local=true
            port: http
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          requests:
            cpu: "1"
            memory: 2Gi
          limits:
            memory: 2Gi
        volumeMounts:
        - name: data
          mountPath: /usr/share/elasticsearch/data
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 50Gi
