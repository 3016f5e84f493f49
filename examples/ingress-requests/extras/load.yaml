# Ten minutes of requests through the controller, up to 20 a second from each of two pods: about 4 replicas.
apiVersion: batch/v1
kind: Job
metadata:
  name: web-load
spec:
  parallelism: 2
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: web-load
    spec:
      restartPolicy: Never
      containers:
      - name: requests
        image: busybox:1.37
        command:
        - /bin/sh
        - -c
        - |
          end=$(( $(date +%s) + 600 ))
          while [ "$(date +%s)" -lt "$end" ]; do
            wget -q -T 2 -O /dev/null --header "Host: web.example.com" http://ingress-nginx-controller.ingress-nginx/
            sleep 0.05
          done
