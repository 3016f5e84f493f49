# etcd as an autoscaled StatefulSet. It has no spec.replicas, because the autoscaler owns that field.
#
# join.sh runs in an init container, because etcd's image has no shell.
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd
data:
  # Further settings of etcd: https://etcd.io/docs/latest/op-guide/configuration
  etcd.yaml: |
    auto-compaction-mode: periodic
    auto-compaction-retention: 1h
    # The JSON API, which the operator uses. With a configuration file, etcd 3.4 does not serve it by default.
    enable-grpc-gateway: true
  # With TLS, all members share a certificate for *.etcd.NAMESPACE.svc.cluster.local, with the usages `server auth` and
  # `client auth`. Mount its Secret into both containers at /etc/etcd-tls, and let CLIENT_URL and LISTEN_CLIENT_URL begin with
  # https. Port 2381 needs no certificate: add it to the container and to the Service etcd, and use it in readinessProbe and
  # extras/scrape.yaml. Then uncomment these lines:
  #   client-transport-security: {client-cert-auth: true, trusted-ca-file: /etc/etcd-tls/ca.crt,
  #     cert-file: /etc/etcd-tls/tls.crt, key-file: /etc/etcd-tls/tls.key}
  #   listen-metrics-urls: http://0.0.0.0:2381
  # .curlrc: |
  #   cacert = /etc/etcd-tls/ca.crt
  #   cert = /etc/etcd-tls/tls.crt
  #   key = /etc/etcd-tls/tls.key
  join.sh: |
    #!/bin/sh
    # Writes this member's configuration file. A member without data is first added to the cluster through a running
    # member. Only pod 0 may create a new cluster, and only if no other pod exists. Any arguments are then executed.
    set -eu
    ordinal=${POD_NAME##*-}

    say() { echo "join: $*" >&2; }

    # Prints the address of a pod of this StatefulSet, if the pod exists.
    address() {
      getent hosts "${POD_NAME%-*}-$1.$SERVICE" | {
        read -r found _ || return 1
        case $found in *:*) echo "[$found]" ;; *) echo "$found" ;; esac
      }
    }

    # Calls the member at an address under this pod's own name. With TLS, all members share a certificate.
    ask() { curl --silent --show-error --fail --max-time 5 --connect-to "::$1:" --data "$3" "$CLIENT_URL/v3/cluster/member/$2"; }

    # Prints "NAME URL" for each member that the given member lists. The list is a local read, because a cluster of two
    # has no quorum until its second member starts. A member that was added but never started has no name, and is
    # printed as a dash.
    members() {
      # Some builds of etcd 3.6 put blanks after the commas.
      ask "$1" list '{}' | tr -d ' ' | tr '{' '\n' | sed -n \
        -e 's/^"ID":"[0-9]*","name":"\([^"]*\)","peerURLs":\["\([^"]*\)".*/\1 \2/p' \
        -e 's/^"ID":"[0-9]*","peerURLs":\["\([^"]*\)".*/- \1/p'
    }

    # Writes the configuration file, given the cluster state and the members.
    write() {
      cat "$SETTINGS" - >"$CONFIG" <<END
    name: $POD_NAME
    data-dir: $DATA
    listen-peer-urls: $LISTEN_PEER_URL
    listen-client-urls: $LISTEN_CLIENT_URL
    initial-advertise-peer-urls: $PEER_URL
    advertise-client-urls: $CLIENT_URL
    initial-cluster-state: $1
    initial-cluster: $2
    END
    }

    # Succeeds once the file is written.
    attempt() {
      # Until this pod's own name resolves, a failed lookup does not prove that another pod is absent.
      address "$ordinal" >/dev/null || { say "waiting for a name"; return 1; }
      others=
      for other in 0 1 2 3 4 5 6 7 8; do
        if [ "$other" != "$ordinal" ]; then others="$others $(address "$other" || :)"; fi
      done
      others=$(echo $others)
      if [ "$ordinal" = 0 ] && [ -z "$others" ]; then
        say "founding a cluster"
        write new "$POD_NAME=$PEER_URL"
        return
      fi
      for other in $others; do
        listed=$(members "$other")
        if [ -n "$listed" ]; then
          join "$other" "$listed"
          return
        fi
      done
      say "waiting for an answer of a member"
      return 1
    }

    # Joins through the member at an address, given its member list. An addition from before a crash is detected, and
    # not repeated.
    join() {
      case $2 in "$POD_NAME "* | *"
    $POD_NAME "*)
        say "$POD_NAME is a member, but its data are not here: remove it from the cluster first, if they are lost"
        exit 1 ;;
      esac
      new=$(echo "$2" | sed -n 's/^- //p')
      case $new in
        '')
          say "being added by $1"
          ask "$1" add "{\"peerURLs\": [\"$PEER_URL\"]}" >/dev/null || :
          return 1 ;;
        "$PEER_URL") write existing "$(echo "$2" | sed "s/^- /$POD_NAME /" | tr ' \n' '=,' | sed 's/,$//')" ;;
        *) say "waiting for another new member"; return 1 ;;
      esac
    }

    if [ -d "$DATA/member/wal" ]; then
      # etcd reads the member list from its data, and exits if it was removed.
      write existing "$POD_NAME=$PEER_URL"
    else
      until attempt; do sleep 1; done
    fi
    if [ $# -gt 0 ]; then exec "$@"; fi
---
# Gives the members their names, etcd-0.etcd and so on.
apiVersion: v1
kind: Service
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  # A member must be found by the others before it is ready, and join.sh must find every pod there is.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: etcd
  ports:
  - name: client
    port: 2379
  - name: peer
    port: 2380
---
# For the clients.
apiVersion: v1
kind: Service
metadata:
  name: etcd-client
  labels:
    app.kubernetes.io/name: etcd
spec:
  selector:
    app.kubernetes.io/name: etcd
  ports:
  - name: client
    port: 2379
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  serviceName: etcd
  # A restarted member is not Ready until it has a quorum, so the next pod must not wait for it. The StatefulSet starts
  # with one pod, which creates the cluster. The autoscaler adds the others one by one.
  podManagementPolicy: Parallel
  # Kubernetes keeps the claims, so that no mistake deletes data. The operator deletes those of a member that has left.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: etcd
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10000
        runAsGroup: 10000
        fsGroup: 10000
      initContainers:
      - name: join
        image: curlimages/curl:8.16.0
        command: [/bin/sh, /etc/etcd/join.sh]
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: SERVICE
          value: etcd.$(POD_NAMESPACE).svc.cluster.local
        - name: PEER_URL
          value: http://$(POD_NAME).$(SERVICE):2380
        - name: CLIENT_URL
          value: http://$(POD_NAME).$(SERVICE):2379
        - name: LISTEN_PEER_URL
          value: http://0.0.0.0:2380
        - name: LISTEN_CLIENT_URL
          value: http://0.0.0.0:2379
        # curl looks for .curlrc there.
        - name: CURL_HOME
          value: /etc/etcd
        - name: DATA
          value: /var/lib/etcd/data
        - name: SETTINGS
          value: /etc/etcd/etcd.yaml
        - name: CONFIG
          value: /run/etcd/etcd.yaml
        volumeMounts:
        - name: files
          mountPath: /etc/etcd
        - name: config
          mountPath: /run/etcd
        - name: data
          mountPath: /var/lib/etcd
      containers:
      - name: etcd
        image: gcr.io/etcd-development/etcd:v3.6.8
        command: [/usr/local/bin/etcd, --config-file=/run/etcd/etcd.yaml]
        ports:
        - name: client
          containerPort: 2379
        - name: peer
          containerPort: 2380
        readinessProbe:
          httpGet:
            # Does not require a quorum, because a member without one can still serve reads.
            path: /health?serializable=true
            port: client
          periodSeconds: 5
          timeoutSeconds: 5
        volumeMounts:
        - name: config
          mountPath: /run/etcd
        - name: data
          mountPath: /var/lib/etcd
      volumes:
      - name: files
        configMap:
          name: etcd
      - name: config
        emptyDir: {}
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 8Gi
