# Ten minutes of requests through the load balancer. Many clusters route its address internally, and the ELB then counts
# nothing: in that case, run the same loop from outside.
apiVersion: batch/v1
kind: Job
metadata:
  name: elb-load
spec:
  parallelism: 2
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels:
        app: elb-load
    spec:
      restartPolicy: Never
      containers:
      - name: requests
        image: busybox:1.37
        env:
        - name: URL
          # Yours: the address of the load balancer.
          value: http://192.0.2.10/
        command:
        - /bin/sh
        - -c
        - |
          end=$(( $(date +%s) + 600 ))
          while [ "$(date +%s)" -lt "$end" ]; do
            wget -q -T 2 -O /dev/null "$URL"
            sleep 0.05
          done
