# A minimal queue: it counts jobs, as the exporter of your broker does. A worker finishes one in two seconds.
# The workers have no spec.replicas: the autoscaler owns that number.
apiVersion: v1
kind: ConfigMap
metadata:
  name: queue
data:
  jobs.py: |
    import http.server


    class Queue(http.server.BaseHTTPRequestHandler):
        received = 0
        unfinished = 0
        timeout = 5

        def do_POST(self) -> None:
            """/5 adds five jobs, /-1 finishes one."""
            Queue.received += max(0, int(self.path[1:]))
            Queue.unfinished = max(0, Queue.unfinished + int(self.path[1:]))
            self.do_GET()

        def do_GET(self) -> None:
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            self.wfile.write(f"queue_received_jobs_total {Queue.received}\n".encode())
            self.wfile.write(f"queue_unfinished_jobs {Queue.unfinished}\n".encode())


    http.server.HTTPServer(("", 8080), Queue).serve_forever()
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: queue
spec:
  selector:
    matchLabels:
      run: queue
  template:
    metadata:
      labels:
        run: queue
    spec:
      containers:
      - name: queue
        image: python:3.15-alpine
        command: [python, /app/jobs.py]
        ports:
        - name: http-metrics
          containerPort: 8080
        volumeMounts:
        - name: program
          mountPath: /app
      volumes:
      - name: program
        configMap:
          name: queue
---
apiVersion: v1
kind: Service
metadata:
  name: queue
  labels:
    run: queue
spec:
  selector:
    run: queue
  ports:
  - name: http-metrics
    port: 8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
spec:
  selector:
    matchLabels:
      run: worker
  template:
    metadata:
      labels:
        run: worker
    spec:
      containers:
      - name: worker
        image: busybox:1.37
        command:
        - /bin/sh
        - -c
        - |
          trap exit TERM
          while sleep 2; do wget -q -O /dev/null --post-data= http://queue:8080/-1; done
