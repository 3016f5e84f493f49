apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: nginx
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: nginx
  minReplicas: 1
  maxReplicas: 10
  metrics:
  - name: elb-in-bytes
    prometheus:
      # Bytes per second into one listener of the load balancer; the id is yours. The load balancer as a whole has a
      # series of the same name, without a listener.
      query: >-
        sum(huaweicloud_sys_elb_m7_in_Bps{
          kubernetes_namespace="default",
          kubernetes_service="cloudeye-exporter",
          lbaas_listener_id="8d5b4f1e-6f0c-4b61-a8f2-5b1a3c9d7e20"
        })
    target:
      # nginx scales up whenever the metric exceeds 1000 bytes a second. More replicas do not reduce the metric, so
      # nginx scales up to maxReplicas. With averageValue: 1000, it would get one replica for every 1000 bytes.
      value: 1000
