# Turns config/rbac/membership_role.yaml into a Role. It is not bound by default.
- {op: replace, path: /kind, value: Role}
