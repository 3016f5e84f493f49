# The NetworkPolicy for traffic to the operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: metric-autoscaler
resources:
- ingress.yaml
