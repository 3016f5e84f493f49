# A stand-in for vLLM that needs no GPU. The Deployment has no spec.replicas: the autoscaler owns that number.
apiVersion: v1
kind: ConfigMap
metadata:
  name: llm
data:
  server.py: |
    import http.server
    import signal
    import threading
    import time

    slots = threading.Semaphore(8)
    requests: dict[int, str] = {}


    class Server(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            """Every request takes ten seconds, and eight run at once."""
            requests[id(self)] = "waiting"
            with slots:
                requests[id(self)] = "running"
                time.sleep(10)
            del requests[id(self)]
            self.do_GET()

        def do_GET(self) -> None:
            self.send_response_only(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            states = list(requests.values())
            for state in ["running", "waiting"]:
                self.wfile.write(f'vllm:num_requests_{state}{{model_name="example"}} {states.count(state)}\n'.encode())


    signal.signal(signal.SIGTERM, signal.default_int_handler)
    time.sleep(60)
    http.server.ThreadingHTTPServer.daemon_threads = False
    # Leaving this block waits for the requests in progress.
    with http.server.ThreadingHTTPServer(("", 8000), Server) as server:
        server.serve_forever()
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: llm
spec:
  selector:
    matchLabels:
      run: llm
  template:
    metadata:
      labels:
        run: llm
    spec:
      # Longer than the longest response, because a removed pod is usually still answering.
      terminationGracePeriodSeconds: 300
      containers:
      - name: server
        image: python:3.15-alpine
        command: [python, /app/server.py]
        ports:
        - name: http
          containerPort: 8000
        # Keeps the server running until the Service has stopped sending it requests.
        lifecycle:
          preStop:
            exec: {command: [sleep, "5"]}
        # Allows ten minutes for loading the model.
        startupProbe:
          httpGet: {path: /health, port: http}
          periodSeconds: 5
          failureThreshold: 120
        readinessProbe:
          httpGet: {path: /health, port: http}
        volumeMounts:
        - name: program
          mountPath: /app
      volumes:
      - name: program
        configMap:
          name: llm
---
apiVersion: v1
kind: Service
metadata:
  name: llm
  labels:
    run: llm
spec:
  selector:
    run: llm
  ports:
  - name: http
    port: 8000
