# The complete installation: kubectl apply -k config/default
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- namespace.yaml
- ../network
- ../crd
- ../tenants
- ../guard
- ../rbac
- ../priority
- ../manager
