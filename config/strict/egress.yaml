# The operator reaches DNS, Prometheus, and **every address** at the ports of API servers: no selector names an API server, and its
# address is the cluster's. docs/guide/tenants.md, "Strict", has how to say it, and the clusters in which this
# file as it is cuts the operator off: it then never leads.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: metric-autoscaler-egress
  namespace: metric-autoscaler
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: metric-autoscaler}
  policyTypes: [Egress]
  egress:
  # Pods of a DNS in kube-system. Not NodeLocal DNSCache (169.254.20.10 is an address of the node), nor OpenShift's (pods of
  # openshift-dns, port 5353).
  - to:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: kube-system}
    ports:
    - {protocol: UDP, port: 53}
    - {protocol: TCP, port: 53}
  # The API server, and whatever else listens there. The port is that of the endpoint, not of the Service `kubernetes`: 8443 with
  # minikube, 16443 with MicroK8s.
  - ports:
    - {protocol: TCP, port: 443}
    - {protocol: TCP, port: 6443}
  # As in config/manager/source.env. The port is that of the pod, not of the Service.
  - to:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
    ports:
    - {protocol: TCP, port: 9090}
