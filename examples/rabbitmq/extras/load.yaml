# Clients that publish as fast as they can.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mqtt-publisher
  labels:
    app.kubernetes.io/name: mqtt-publisher
spec:
  replicas: 4
  selector:
    matchLabels:
      app.kubernetes.io/name: mqtt-publisher
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mqtt-publisher
    spec:
      automountServiceAccountToken: false
      containers:
      - name: mosquitto-pub
        image: eclipse-mosquitto:2.0
        command:
        - /bin/sh
        - -c
        - |
          while true; do
            yes "from $(hostname)" | mosquitto_pub -h rabbitmq-client -u guest -P guest -q 1 -t load -l
            sleep 1
          done
