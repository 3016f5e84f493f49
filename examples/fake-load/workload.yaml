# metrics-app exports the gauge fake_load. nginx has no metrics of its own, and scales on that gauge too.
# Neither has spec.replicas: the autoscalers own those numbers.
#
# The number is the sinusoid that extras/load.yaml describes, and 0 without it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: metrics-app
data:
  metrics_app.py: |
    import http.server
    import math
    import pathlib
    import time


    def setting(name, default):
        try:
            return float(pathlib.Path("/etc/fake-load", name).read_text())
        except FileNotFoundError:
            return default


    def fake_load():
        angle = 2 * math.pi * time.time() / setting("periodSeconds", 1)
        return setting("middle", 0) + setting("amplitude", 0) * math.sin(angle)


    class Metrics(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = f"# TYPE fake_load gauge\nfake_load {fake_load()}\n".encode()
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)


    http.server.ThreadingHTTPServer(("", 8080), Metrics).serve_forever()
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: metrics-app
spec:
  selector:
    matchLabels:
      run: metrics-app
  template:
    metadata:
      labels:
        run: metrics-app
    spec:
      containers:
      - name: metrics-app
        image: python:3.15-alpine
        command: [python, /app/metrics_app.py]
        ports:
        - name: http-metrics
          containerPort: 8080
        readinessProbe:
          httpGet:
            path: /metrics
            port: http-metrics
        securityContext:
          runAsNonRoot: true
          runAsUser: 65532
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
        volumeMounts:
        - name: program
          mountPath: /app
        - name: load
          mountPath: /etc/fake-load
      volumes:
      - name: program
        configMap:
          name: metrics-app
      - name: load
        configMap:
          name: fake-load
          optional: true
---
apiVersion: v1
kind: Service
metadata:
  name: metrics-app
  labels:
    app: metrics-app
    service-monitor: metrics-app
    run: metrics-app
spec:
  clusterIP: None
  selector:
    run: metrics-app
  ports:
  - name: http-metrics
    port: 8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: nginx
spec:
  selector:
    matchLabels:
      run: nginx
  template:
    metadata:
      labels:
        run: nginx
    spec:
      containers:
      - name: nginx
        image: nginx:1.28-alpine
        ports:
        - name: http
          containerPort: 80
