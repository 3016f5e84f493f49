# config/default, plus limits on the operator's egress. They cannot be a default, because they depend on the cluster's
# network. who_may_autoscale.yaml is only a link for scripts that apply this path.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../default
- egress.yaml
- members.yaml
