# config/default, plus egress limits (egress.yaml), and a policy that lets only users who may scale a target autoscale
# it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../default
- egress.yaml
- members.yaml
- who_may_autoscale.yaml
