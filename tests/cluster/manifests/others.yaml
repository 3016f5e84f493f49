# Objects that the guide assumes to exist. First, the Prometheus Operator's CRDs.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  names: {kind: ServiceMonitor, plural: servicemonitors}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: prometheusrules.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  names: {kind: PrometheusRule, plural: prometheusrules}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
# Mimir, which runs beside the nodes.
apiVersion: v1
kind: Namespace
metadata: {name: mimir}
---
apiVersion: v1
kind: Service
metadata: {name: mimir-query-frontend, namespace: mimir}
spec:
  ports:
  - {name: http, port: 8080}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: mimir-query-frontend
  namespace: mimir
  labels: {kubernetes.io/service-name: mimir-query-frontend}
addressType: IPv4
ports:
- {name: http, port: 18080}
endpoints:
- addresses: [10.250.0.1]
