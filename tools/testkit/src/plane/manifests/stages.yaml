# The behaviour of the fake kubelet (kwok), in the Stage API of kwok.sigs.k8s.io.
# A node becomes Ready with more capacity than any test needs, and stays Ready without heartbeats.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: node-becomes-ready
spec:
  resourceRef: {apiGroup: v1, kind: Node}
  selector:
    matchExpressions:
    - {key: .status.phase, operator: NotIn, values: [Running]}
  next:
    statusTemplate: |
      {{ $time := Now | Quote }}
      phase: Running
      conditions:
      - {type: Ready, status: "True", reason: Fake, lastHeartbeatTime: {{ $time }}, lastTransitionTime: {{ $time }}}
      addresses:
      - {type: InternalIP, address: {{ NodeIP | Quote }}}
      - {type: Hostname, address: {{ NodeName | Quote }}}
      allocatable: {cpu: 10k, memory: 100Ti, ephemeral-storage: 100Ti, pods: 100k}
      capacity: {cpu: 10k, memory: 100Ti, ephemeral-storage: 100Ti, pods: 100k}
---
# A scheduled pod becomes Running and Ready at once.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-becomes-ready
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
    - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
    - {key: .status.phase, operator: In, values: [Pending]}
  next:
    statusTemplate: |
      {{ $time := Now | Quote }}
      phase: Running
      startTime: {{ $time }}
      conditions:
      {{ range $type := list "PodReadyToStartContainers" "Initialized" "ContainersReady" "Ready" }}
      - {type: {{ $type }}, status: "True", lastTransitionTime: {{ $time }}}
      {{ end }}
      {{ range .spec.readinessGates }}
      - {type: {{ .conditionType | Quote }}, status: "True", lastTransitionTime: {{ $time }}}
      {{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        imageID: ""
        ready: true
        started: true
        restartCount: 0
        state: {running: {startedAt: {{ $time }}}}
      {{ end }}
      {{ with NodeIPWith .spec.nodeName }}
      hostIP: {{ . | Quote }}
      {{ end }}
      {{ with PodIPWith .spec.nodeName (or .spec.hostNetwork false) (or .metadata.uid "") (or .metadata.name "") (or .metadata.namespace "") }}
      podIP: {{ . | Quote }}
      podIPs:
      - ip: {{ . | Quote }}
      {{ end }}
---
# A deleted pod is removed at once, regardless of its grace period.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-goes
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
    - {key: .metadata.deletionTimestamp, operator: Exists}
  next:
    delete: true
---
# Each claim gets a new volume, which the controller manager then binds to it.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: claim-gets-volume
spec:
  resourceRef: {apiGroup: v1, kind: PersistentVolumeClaim}
  selector:
    matchExpressions:
    - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
    - {key: .spec.storageClassName, operator: In, values: [testkit]}
    - {key: .spec.volumeName, operator: DoesNotExist}
  steps:
  - apply:
      template: |
        apiVersion: v1
        kind: PersistentVolume
        metadata:
          name: claim-{{ .metadata.uid }}
        spec:
          storageClassName: testkit
          persistentVolumeReclaimPolicy: Retain
          accessModes:
          {{ range .spec.accessModes }}
          - {{ . }}
          {{ end }}
          capacity:
            storage: {{ .spec.resources.requests.storage | Quote }}
          claimRef:
            apiVersion: v1
            kind: PersistentVolumeClaim
            namespace: {{ .metadata.namespace | Quote }}
            name: {{ .metadata.name | Quote }}
            uid: {{ .metadata.uid | Quote }}
          hostPath:
            path: /nowhere/{{ .metadata.uid }}
