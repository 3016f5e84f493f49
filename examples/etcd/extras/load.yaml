# Clients that read a hundred keys again and again.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: etcd-reader
  labels:
    app.kubernetes.io/name: etcd-reader
spec:
  replicas: 4
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd-reader
  template:
    metadata:
      labels:
        app.kubernetes.io/name: etcd-reader
    spec:
      automountServiceAccountToken: false
      containers:
      - name: curl
        image: curlimages/curl:8.16.0
        command:
        - /bin/sh
        - -c
        - |
          url=http://etcd-client:2379/v3/kv
          value=$(head -c 7500 /dev/zero | base64 | tr -d '\n')
          for number in $(seq 100); do
            key=$(echo "load/$number" | base64)
            until curl --silent --fail --output /dev/null --data "{\"key\": \"$key\", \"value\": \"$value\"}" "$url/put"; do sleep 1; done
          done
          # From "load/" to "load0", which is all that begins with "load/".
          while true; do
            curl --silent --output /dev/null --data '{"key": "bG9hZC8=", "range_end": "bG9hZDA="}' "$url/range"
          done
