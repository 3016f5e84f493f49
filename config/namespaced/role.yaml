# Turns config/rbac/operator_role.yaml into a Role.
- {op: replace, path: /kind, value: Role}
- {op: replace, path: /metadata/name, value: metric-autoscaler-operator}
- {op: remove, path: /metadata/labels}
