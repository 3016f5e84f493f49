# The cluster-wide parts: the CRDs, and the roles that let users read and write these kinds.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../../crds
- user_roles.yaml
