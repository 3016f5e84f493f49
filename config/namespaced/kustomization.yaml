# The operator in one namespace, for that namespace only, with a Role instead of a ClusterRole. What a cluster has once
# comes first, from whoever may: kubectl apply -k config/crd. An admin of the namespace applies this one, with the role
# metric-autoscaler-installer of that one bound to them there: docs/guide/tenants.md, "One namespace only".
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The namespace: of the operator, and of the autoscalers and targets that it looks after.
namespace: default
resources:
- ../rbac
- ../manager
- ../network
patches:
- path: role.yaml
  target: {kind: ClusterRole, name: metric-autoscaler-base}
  options: {allowKindChange: true, allowNameChange: true}
- path: role_binding.yaml
  target: {kind: ClusterRoleBinding, name: metric-autoscaler}
  options: {allowKindChange: true}
- path: membership_role.yaml
  target: {kind: ClusterRole, name: metric-autoscaler-membership}
  options: {allowKindChange: true}
- path: without_cluster_role.yaml
- path: without_metrics_role.yaml
- path: without_profile_role.yaml
- path: without_membership_cluster_role.yaml
- path: watch_namespace.yaml
