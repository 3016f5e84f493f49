# The operator itself: two replicas, of which one leads.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: metric-autoscaler
resources:
- deployment.yaml
- pod_disruption_budget.yaml
- service.yaml
configMapGenerator:
- name: metric-autoscaler-source
  envs: [source.env]
# What `make image` builds, on nodes that have it. Yours has the name of a registry.
images:
- name: localhost/metric-autoscaler
  newTag: 0.2.0
