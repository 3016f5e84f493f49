# nginx behind an ELB, and the exporter that reads the ELB's metrics from Cloud Eye.
# nginx has no spec.replicas: the autoscaler owns that number.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: nginx
spec:
  selector:
    matchLabels:
      app: nginx
  template:
    metadata:
      labels:
        app: nginx
    spec:
      containers:
      - name: nginx
        image: nginx:1.28-alpine
        ports:
        - name: http
          containerPort: 80
---
apiVersion: v1
kind: Service
metadata:
  name: nginx
  annotations:
    # Yours: the load balancer whose listener is measured.
    kubernetes.io/elb.id: 1c4fd1f4-0a52-4f7b-9d0c-1f6f4b1d2a3e
    kubernetes.io/elb.class: union
spec:
  type: LoadBalancer
  selector:
    app: nginx
  ports:
  - name: http
    port: 80
---
# Yours: region, project and keys.
apiVersion: v1
kind: Secret
metadata:
  name: clouds.yml
type: Opaque
stringData:
  clouds.yml: |
    global:
      prefix: "huaweicloud"
      scrape_batch_size: 10
    auth:
      auth_url: "https://iam.cn-east-3.myhuaweicloud.com/v3"
      project_name: "cn-east-3"
      access_key: "********"
      secret_key: "***********"
      region: "cn-east-3"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cloudeye-exporter
spec:
  replicas: 1
  selector:
    matchLabels:
      app: cloudeye-exporter
      version: v1
  template:
    metadata:
      labels:
        app: cloudeye-exporter
        version: v1
    spec:
      containers:
      - name: container-1
        # Yours: build it from github.com/huaweicloud/cloudeye-exporter, and push it.
        image: swr.cn-east-3.myhuaweicloud.com/cloud-develop/cloudeye-exporter:1.0
        command:
        - /cloudeye-exporter/cloudeye-exporter
        - -config=/tmp/clouds.yml
        volumeMounts:
        - name: clouds
          mountPath: /tmp
          readOnly: true
      imagePullSecrets:
      - name: default-secret
      volumes:
      - name: clouds
        secret:
          secretName: clouds.yml
---
apiVersion: v1
kind: Service
metadata:
  name: cloudeye-exporter
  labels:
    app: cloudeye-exporter
    version: v1
  annotations:
    prometheus.io/port: "8087"
    prometheus.io/scrape: "true"
    prometheus.io/path: /metrics
    prometheus.io/scheme: http
spec:
  type: ClusterIP
  selector:
    app: cloudeye-exporter
    version: v1
  ports:
  - name: cce-service-0
    protocol: TCP
    port: 8087
    targetPort: 8087
