# Save as mine/kustomization.yaml. The certificates for members of etcd in the namespace messaging.
resources:
- ../config/default
images:
- name: localhost/metric-autoscaler
  newName: registry.example.com/metric-autoscaler
  newTag: 0.11.0
configMapGenerator:
- name: metric-autoscaler-source
  namespace: metric-autoscaler
  behavior: merge
  literals:
  - PROMETHEUS_URL=http://prometheus.monitoring.svc:9090
patches:
- target: {kind: Deployment, name: metric-autoscaler}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: CREDENTIALS_DIR, value: /etc/members}}
    - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: members, mountPath: /etc/members}}
    - op: add
      path: /spec/template/spec/volumes/-
      value:
        name: members
        projected:
          sources:   # one for each Secret
          - secret:
              name: etcd-client
              items:
              - {key: ca.crt, path: messaging.etcd-client.ca.crt}
              - {key: tls.crt, path: messaging.etcd-client.tls.crt}
              - {key: tls.key, path: messaging.etcd-client.tls.key}
