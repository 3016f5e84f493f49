apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- flow_schema.yaml
configurations:
- namespace.yaml
