# Eight jobs, each given by its length in seconds. This Job deletes itself, so it can be applied again.
apiVersion: batch/v1
kind: Job
metadata:
  name: long-jobs-load
spec:
  ttlSecondsAfterFinished: 10
  template:
    spec:
      restartPolicy: OnFailure
      containers:
      - name: jobs
        image: busybox:1.37
        command: [wget, -q, -O, /dev/null, --post-data=, "http://job-queue:8080/add/600/60/240/120/600/180/90/300"]
