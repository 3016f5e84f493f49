# 70 clients that stay connected, with persistent sessions. Each publishes every five seconds: 14 messages a second, so
# 4 brokers. kubectl scale deployment mqtt-publisher --replicas=3 makes it 42 a second, so 10 brokers.
# They use MQTT 3.1.1, because with MQTT 5, mosquitto_pub 2.0.11 does not reconnect after the broker disconnects it.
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
                mosquitto_pub -h vernemq -V mqttv311 -i "$1" --disable-clean-session -q 1 -t "devices/$1" --stdin-line
              sleep 1
            done
          }
          for number in $(seq 70); do
            device "$(hostname)-$number" &
          done
          wait
