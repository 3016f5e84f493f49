# A minimal queue, and workers that report whether they are running a job.
# The workers have no spec.replicas: the autoscaler owns that number.
apiVersion: v1
kind: ConfigMap
metadata:
  name: long-jobs
data:
  job_queue.py: |
    import http.server

    waiting: list[str] = []
    counts = {"taken": 0, "finished": 0, "interrupted": 0}


    class Queue(http.server.BaseHTTPRequestHandler):
        timeout = 5

        def do_POST(self) -> None:
            """/add/60/90 adds two jobs, /take returns the seconds of one, /finished and /interrupted end one."""
            action, *lengths = self.path[1:].split("/")
            waiting.extend(lengths)
            job = waiting.pop(0) if action == "take" and waiting else ""
            counts["taken"] += bool(job)
            if action in counts:
                counts[action] += 1
                print(f"a job was {action}", flush=True)
            self.respond(job)

        def do_GET(self) -> None:
            unfinished = len(waiting) + counts["taken"] - counts["finished"] - counts["interrupted"]
            totals = "".join(f"queue_jobs_{name}_total {count}\n" for name, count in counts.items())
            self.respond(f"queue_unfinished_jobs {unfinished}\n{totals}")

        def respond(self, text: str) -> None:
            self.send_response_only(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            self.wfile.write(text.encode())


    http.server.HTTPServer(("", 8080), Queue).serve_forever()
  worker.py: |
    import http.server
    import signal
    import threading
    import urllib.request

    busy, stopping = threading.Event(), threading.Event()


    class Metrics(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response_only(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            # An idle worker must report 0, because a Ready pod without a series counts as busy.
            self.wfile.write(f"worker_jobs_running {int(busy.is_set())}\n".encode())


    def post(action: str) -> bytes:
        try:
            with urllib.request.urlopen(f"http://job-queue:8080/{action}", b"", timeout=10) as response:
                return bytes(response.read())
        except OSError as error:
            print(error, flush=True)
            return b""


    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    threading.Thread(target=http.server.ThreadingHTTPServer(("", 8080), Metrics).serve_forever, daemon=True).start()
    while not stopping.wait(1):
        if seconds := post("take"):
            busy.set()
            # This worker gives up its job at SIGTERM. A real one should finish it, or return it to the queue.
            post("interrupted" if stopping.wait(float(seconds)) else "finished")
            busy.clear()
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: job-queue
spec:
  selector:
    matchLabels:
      run: job-queue
  template:
    metadata:
      labels:
        run: job-queue
        example: long-jobs
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: queue
        image: python:3.15-alpine
        command: [python, /app/job_queue.py]
        ports:
        - name: http
          containerPort: 8080
        volumeMounts:
        - name: program
          mountPath: /app
      volumes:
      - name: program
        configMap:
          name: long-jobs
---
apiVersion: v1
kind: Service
metadata:
  name: job-queue
spec:
  selector:
    run: job-queue
  ports:
  - port: 8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: job-worker
spec:
  selector:
    matchLabels:
      run: job-worker
  template:
    metadata:
      labels:
        run: job-worker
        example: long-jobs
    spec:
      # Longer than the longest job, so that a real worker can finish it in a deploy.
      terminationGracePeriodSeconds: 3600
      containers:
      - name: worker
        image: python:3.15-alpine
        command: [python, /app/worker.py]
        ports:
        - name: http
          containerPort: 8080
        volumeMounts:
        - name: program
          mountPath: /app
      volumes:
      - name: program
        configMap:
          name: long-jobs
---
# Prometheus finds the queue and the workers through this Service.
apiVersion: v1
kind: Service
metadata:
  name: long-jobs
  labels:
    run: long-jobs
spec:
  clusterIP: None
  selector:
    example: long-jobs
  ports:
  - name: http
    port: 8080
