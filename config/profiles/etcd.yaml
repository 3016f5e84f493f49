# etcd 3.4 or newer, without TLS for clients, one member per pod and named after it (--name=$(hostname)). With TLS: add
# `tls` to `member` (docs/guide/stateful.md).
#
# A member must be added before it starts, which the pod does itself: see docs/guide/profiles.md. It must not
# start with the data of a removed member, so the operator deletes that claim.
apiVersion: metricautoscaler.dev/v1alpha1
kind: MembershipProfile
metadata:
  name: etcd
spec:
  recognize:
    images: [etcd]
    onlyWithClaims: true
  member:
    name: $(pod)
    port: 2379
    container: etcd
  membership:
    members:
      http: {method: POST, path: /v3/cluster/member/list, body: "{}"}
      # A member that was added but has not started has no name. The list then cannot be read, and no operation begins.
      expr: json.members.map(listed, listed.name)
    healthy:
      http: {path: /health}
      expr: json.health == 'true'
  drain:
  # The removed member exits by itself. Removing it a second time returns 404, and is harmless.
  - name: remove
    commits: true
    repeatable: true
    doneWhen:
      of: EachSurvivor
      expr: "!(leaving.name in members)"
    act:
      to: AnySurvivor
      forEach:
        http: {method: POST, path: /v3/cluster/member/list, body: "{}"}
        expr: json.members.filter(listed, has(listed.name) && listed.name == leaving.name)
      http: {method: POST, path: /v3/cluster/member/remove, body: '{"ID": "$(item.ID)"}'}
  drained:
    expr: "!(leaving.name in members)"
  forget:
    to: AnySurvivor
    forEach:
      http: {method: POST, path: /v3/cluster/member/list, body: "{}"}
      expr: json.members.filter(listed, has(listed.name) && listed.name == leaving.name)
    http: {method: POST, path: /v3/cluster/member/remove, body: '{"ID": "$(item.ID)"}'}
  # Going from two members to one is not safe, so 1 is not an allowed member count.
  sizes: {allowed: List, list: [3, 5, 7, 9]}
  quorum: Majority
  times:
    gossipSeconds: 5
    stallSeconds: 60
    totalSeconds: 600
    # For a few seconds after a membership change, etcd reports itself unhealthy and rejects the next change.
    retrySeconds: 5
    confirmSeconds: 0
    inFlightSeconds: 30
    settleSeconds: 10
