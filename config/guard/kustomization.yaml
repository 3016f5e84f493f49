# A part of config/default, which an administrator can also add to config/namespaced. Only the operator may lower the
# replicas of a StatefulSet with spec.membership, and the operator may change only an autoscaler's finalizer and status.
# busy_pods.yaml is applied separately, because it also adds a role.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- who_may_lower.yaml
- what_the_operator_writes.yaml
- what_the_operator_deletes.yaml
