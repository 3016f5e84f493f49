# The initial objects of a control plane whose pods become Ready. The admin applies them once.
apiVersion: v1
kind: Node
metadata:
  name: fake
  annotations: {kwok.x-k8s.io/node: fake}
  labels: {kubernetes.io/hostname: fake, kubernetes.io/os: linux}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: testkit
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: metricautoscaler.dev/testkit
reclaimPolicy: Retain
volumeBindingMode: Immediate
