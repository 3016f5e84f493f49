apiVersion: v1
kind: Namespace
metadata:
  name: metric-autoscaler
  # Flux and Argo CD must not prune the namespace, because it holds the user's Secrets.
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
    pod-security.kubernetes.io/audit: restricted
