# The operator's Deployment: one leader and one standby.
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
# The name of the image that `make docker-build` builds. Replace it with the name in your registry.
images:
- name: localhost/metric-autoscaler
  newTag: 0.11.0
