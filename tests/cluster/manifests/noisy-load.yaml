# A Deployment that uses 10 ms of CPU for each request, its HPA, and a pod that sends the requests. MILLICORES is the
# total load as an expression of t, the seconds since the start. It varies at random by up to 8 % every 15 seconds.
apiVersion: v1
kind: Service
metadata: {name: NAME, namespace: NAMESPACE}
spec: {selector: {app: NAME}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME, namespace: NAMESPACE}
spec:
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: localhost/busybox:1
        resources: {requests: {cpu: 50m, memory: 64Mi}}
        readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 5, periodSeconds: 5}
        command:
        - sh
        - -c
        - |
          mkdir /cgi-bin
          cat >/cgi-bin/work <<'END'
          #!/bin/sh
          while read -r nanos _ </proc/self/schedstat && [ "$nanos" -lt 8000000 ]; do :; done
          echo
          END
          chmod +x /cgi-bin/work
          exec httpd -f -h /
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: NAME, namespace: NAMESPACE}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: NAME}
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}}]
  SETTINGS
---
apiVersion: v1
kind: Pod
metadata: {name: load-of-NAME, namespace: NAMESPACE}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: load
    image: localhost/busybox:1
    command:
    - sh
    - -c
    - |
      address=$(env | grep -i '^NAME_SERVICE_HOST=' | cut -d= -f2)
      IFS=. read -r start _ </proc/uptime
      while IFS=. read -r now _ </proc/uptime && t=$((now - start)) && [ $t -lt 2700 ]; do
        [ "$round" = $((t / 15)) ] || { round=$((t / 15)); percent=$((92 + RANDOM % 17)); }
        wget -q -O /dev/null "http://$address/cgi-bin/work" &
        usleep $((1000000000 / (MILLICORES) / percent))
      done
      sleep 1d
