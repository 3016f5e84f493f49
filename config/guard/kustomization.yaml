# A part of config/default, which an administrator can also add to config/namespaced. Only the operator may lower the
# replicas of a StatefulSet with spec.membership, and the operator may change only its own finalizer and label on an
# autoscaler, and the status. busy_pods.yaml is applied separately, because few clusters need it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- who_may_lower.yaml
- what_the_operator_writes.yaml
- what_the_operator_deletes.yaml
