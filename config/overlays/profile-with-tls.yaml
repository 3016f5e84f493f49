# Save as mine/profiles/kustomization.yaml, and run `kubectl apply -k mine/profiles`. The profile of etcd, with TLS.
# Each member needs a certificate for the name of its pod, such as etcd-0.etcd.messaging.svc.cluster.local.
resources:
- ../../config/profiles
patches:
- target: {kind: MembershipProfile, name: etcd}
  patch: |
    - {op: add, path: /spec/member/tls, value: {name: etcd-client}}
