# For Prometheus. The Service is headless, because each replica is scraped separately.
apiVersion: v1
kind: Service
metadata:
  name: metric-autoscaler
  namespace: metric-autoscaler
  labels: {app.kubernetes.io/name: metric-autoscaler}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: metric-autoscaler}
  ports:
  - name: metrics
    port: 8080
    targetPort: metrics
