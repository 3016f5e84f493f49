# The sample application of docs/quickstart.md: a web server that counts its requests, and a load generator.
apiVersion: v1
kind: ConfigMap
metadata: {name: sample}
data:
  web.py: |
    import http.server

    requests: int = 0


    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            global requests
            if self.path != "/metrics":
                requests += 1
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            self.wfile.write(f"# TYPE http_requests_total counter\nhttp_requests_total {requests}\n".encode())

        def log_message(self, *arguments: object) -> None:
            pass


    http.server.HTTPServer(("", 8080), Handler).serve_forever()
  load.py: |
    import time
    import urllib.request

    PERIOD: float = 1 / 18

    while True:
        time.sleep(PERIOD - time.monotonic() % PERIOD)
        try:
            urllib.request.urlopen("http://web:8080/", timeout=1).read()
        except OSError as error:
            print(error, flush=True)
---
# It has no spec.replicas, because the autoscaler owns that field.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: python:3.15-alpine
        command: [python, /sample/web.py]
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /metrics, port: http}, periodSeconds: 2}
        volumeMounts: [{name: sample, mountPath: /sample}]
      volumes: [{name: sample, configMap: {name: sample}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{name: http, port: 8080}]
---
# Each replica sends 18 requests a second.
apiVersion: apps/v1
kind: Deployment
metadata: {name: load}
spec:
  replicas: 0
  selector: {matchLabels: {app: load}}
  template:
    metadata: {labels: {app: load}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: load
        image: python:3.15-alpine
        command: [python, /sample/load.py]
        volumeMounts: [{name: sample, mountPath: /sample}]
      volumes: [{name: sample, configMap: {name: sample}}]
