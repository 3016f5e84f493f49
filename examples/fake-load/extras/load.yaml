# This example needs no traffic: metrics-app generates a number that goes from 5 to 35 and back in ten minutes. The pods
# reread these settings at every scrape, so a change applies once the kubelet has updated the volume (about a minute).
apiVersion: v1
kind: ConfigMap
metadata:
  name: fake-load
data:
  middle: "20"
  amplitude: "15"
  periodSeconds: "600"
