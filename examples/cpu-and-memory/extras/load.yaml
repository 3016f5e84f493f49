# Ten minutes of requests, as fast as four pods can send them.
apiVersion: batch/v1
kind: Job
metadata:
  name: request-load
spec:
  parallelism: 4
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels:
        run: request-load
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
            wget -q -T 2 -O /dev/null http://nginx/
          done
