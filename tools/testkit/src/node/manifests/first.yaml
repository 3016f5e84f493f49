# The workload `web` of the README's first autoscaler, and an exporter that reports 145 requests per second at any scale.
# A few requests are really sent, so that the pods use some CPU.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: localhost/busybox:1
        command: [sh, -c, "mkdir -p /tmp/www && echo hello >/tmp/www/index.html && exec httpd -f -p 8080 -h /tmp/www"]
        resources: {requests: {cpu: 10m}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: default}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: v1
kind: Pod
metadata: {name: requests, namespace: default, labels: {app: requests}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: requests
    image: localhost/busybox:1
    command:
    - /bin/sh
    - -c
    - |
      mkdir -p /tmp/www && cd /tmp/www
      httpd -p 8080 -h /tmp/www
      while sleep 1; do wget -q -O /dev/null $(yes "http://$WEB_SERVICE_HOST/" | head -n 40); done &
      requests=0
      while sleep 1; do
        requests=$((requests + 145))
        echo "http_requests_total{app=\"web\"} $requests" >next && mv next metrics
      done
    ports:
    - {name: web-metrics, containerPort: 8080}
