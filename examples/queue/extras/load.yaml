# 5 jobs every 4 seconds, for two minutes. They keep 2.5 workers busy.
# It deletes itself, so it can be applied again.
apiVersion: batch/v1
kind: Job
metadata:
  name: queue-load
spec:
  ttlSecondsAfterFinished: 10
  template:
    spec:
      restartPolicy: OnFailure
      containers:
      - name: jobs
        image: busybox:1.37
        command: [/bin/sh, -c, 'for _ in $$(seq 30); do wget -q -O /dev/null --post-data= http://queue:8080/5; sleep 4; done']
