# The admission policies that keep users from gaining the operator's permissions through an autoscaler.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- who_may_autoscale.yaml
- who_may_query.yaml
