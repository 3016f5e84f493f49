# 18 clients that each send one request after another, for ten minutes.
apiVersion: batch/v1
kind: Job
metadata:
  name: llm-load
spec:
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 10
  template:
    spec:
      restartPolicy: OnFailure
      terminationGracePeriodSeconds: 1
      containers:
      - name: clients
        image: busybox:1.37
        command:
        - /bin/sh
        - -c
        - |
          for _ in $(seq 18); do
            while :; do wget -q -O /dev/null --post-data= http://llm:8000/v1/completions || sleep 1; done &
          done
          wait
