# 50 clients that stay connected, with persistent sessions. Each publishes every five seconds: 10 messages a second, so
# 4 brokers. kubectl scale deployment mqtt-publisher --replicas=3 makes it 30 a second, so 10 brokers.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mqtt-publisher
  labels:
    app.kubernetes.io/name: mqtt-publisher
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: mqtt-publisher
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mqtt-publisher
    spec:
      containers:
      - name: mosquitto-pub
        image: eclipse-mosquitto:2.0
        command:
        - /bin/sh
        - -c
        - |
          device() {
            while true; do
              while echo reading; do sleep 5; done |
                mosquitto_pub -h vernemq -V "$2" -i "$1" --disable-clean-session -q 1 -t "devices/$1" --stdin-line
              sleep 1
            done
          }
          for number in $(seq 25); do
            device "$(hostname)-a$number" mqttv311 &
            device "$(hostname)-b$number" mqttv5 &
          done
          wait
