# A node with more capacity than any test needs. It stays Ready without heartbeats.
apiVersion: v1
kind: Node
metadata:
  name: fake
  labels: {kubernetes.io/hostname: fake, kubernetes.io/os: linux}
status:
  conditions:
  - {type: Ready, status: "True", reason: Testkit}
  addresses:
  - {type: InternalIP, address: 10.127.0.1}
  - {type: Hostname, address: fake}
  allocatable: {cpu: 10k, memory: 100Ti, ephemeral-storage: 100Ti, pods: 100k}
  capacity: {cpu: 10k, memory: 100Ti, ephemeral-storage: 100Ti, pods: 100k}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: testkit
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: metricautoscaler.dev/testkit
reclaimPolicy: Retain
volumeBindingMode: Immediate
