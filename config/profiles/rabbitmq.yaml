# RabbitMQ 3.10 or newer. It cannot be drained over HTTP, so a sidecar on port 15680 does that, like the one in examples/rabbitmq.
# It is not for clusters of RabbitMQ's own operator, which owns the replicas of its StatefulSet.
# Each request does what the commands beside it do. It returns status 200 and JSON, or 500 on any error.
#
#   GET /members          rabbitmqctl cluster_status
#     members: all disk and RAM nodes, plus any node that the MQTT plugin still lists in its Raft group
#     running: those that run; partitions: the number of nodes that see a partition
#   GET /node             the same, rabbitmq-diagnostics check_if_node_is_quorum_critical, rabbitmqctl list_connections
#     draining, critical: booleans; connections: the number of clients of this node
#   GET /queues?node=N    rabbitmqctl list_queues name type members pid auto_delete exclusive
#     classic: how many classic queues on N are neither exclusive nor auto-delete; quorum: quorum queues with a member on N
#     short: those of them with fewer than min(3, other running nodes) members elsewhere
#     Queues of stopped nodes count too, and streams count as quorum queues.
#   POST /grow?without=N  rabbitmq-queues grow NODE all, for each running node except N, until `short` is 0
#   POST /drain, /revive  rabbitmq-upgrade drain, rabbitmq-upgrade revive
#   POST /shrink?node=N   if `short` is not 0, restart N's queue replicas, which the drain stopped, and do the same as /grow;
#                         then rabbitmq-queues shrink N. It responds once no queue has a member on N
#   POST /forget?node=N   rabbitmqctl decommission_mqtt_node N, then forget_cluster_node N; it succeeds if N is not a member
#   GET /ready            the readiness probe of the pod, without the credential: 503 while the broker starts or is drained
#
# Each POST returns {}. The commands themselves are too slow for the operator's time limits: each starts its own Erlang VM.
# The port must be closed while the broker is stopped: the operator detects a stopped member that way.
#
# A classic queue exists on one node only, so a member does not leave while it has one. A persistent MQTT session is a
# classic queue, unless sessions use quorum queues. Exclusive and auto-delete queues do not count.
apiVersion: metricautoscaler.dev/v1alpha1
kind: MembershipProfile
metadata:
  name: rabbitmq
spec:
  recognize:
    images: [rabbitmq]
    onlyWithClaims: true
  member:
    name: rabbit@$(pod).$(service).$(namespace).svc.$(domain)
    port: 15680
    container: rabbitmq
    credential:
      name: rabbitmq-sidecar
      header: authorization
      optional: true
  membership:
    members:
      http: {path: /members}
      expr: json.members
    healthy:
      http: {path: /members}
      expr: json.members.size() > 0 && json.members.all(name, name in json.running) && json.partitions == 0
  subject:
    idle:
      http: {path: /node}
      expr: json.connections == 0
    leaving:
    - http: {path: /node}
      expr: json.draining
  gates:
  # Checked only before the first step, because the other nodes become quorum-critical once a member is drained.
  - name: quorum-critical
    at: Start
    ask:
      of: EachMember
      http: {path: /node}
      expr: json.critical == false
  - name: classic-queues
    at: Always
    ask:
      of: EachSurvivor
      http: {path: /queues, query: [{name: node, value: $(leaving.name)}]}
      expr: json.classic == 0
  drain:
  # Adds replicas on other nodes first, because a queue that went from three replicas to two would tolerate no failure.
  - name: grow
    repeatable: true
    doneWhen:
      of: EachSurvivor
      http: {path: /queues, query: [{name: node, value: $(leaving.name)}]}
      expr: json.short == 0
    act:
      to: AnySurvivor
      http: {method: POST, path: /grow, query: [{name: without, value: $(leaving.name)}]}
      timeoutSeconds: 60
  # Transfers queue leadership, closes the listeners and disconnects the clients.
  - name: drain
    repeatable: true
    doneWhen:
      of: Leaving
      http: {path: /node}
      expr: json.draining
    act:
      to: Leaving
      http: {method: POST, path: /drain}
      timeoutSeconds: 60
    undo:
      residue:
        of: Leaving
        http: {path: /node}
        expr: json.draining
      act:
        to: Leaving
        http: {method: POST, path: /revive}
        timeoutSeconds: 60
      # A node that boots is not in maintenance (rabbit.erl).
      endsWithPod: true
  - name: shrink
    commits: true
    repeatable: true
    doneWhen:
      of: EachSurvivor
      http: {path: /queues, query: [{name: node, value: $(leaving.name)}]}
      expr: json.quorum == 0 && json.classic == 0
    act:
      to: AnySurvivor
      http: {method: POST, path: /shrink, query: [{name: node, value: $(leaving.name)}]}
      timeoutSeconds: 60
  drained:
    http: {path: /queues, query: [{name: node, value: $(leaving.name)}]}
    expr: json.quorum == 0 && json.classic == 0
  # A node stays a member until it is forgotten, which RabbitMQ rejects while the node runs.
  forget:
    to: AnySurvivor
    http: {method: POST, path: /forget, query: [{name: node, value: $(leaving.name)}]}
    timeoutSeconds: 60
  # No member may leave a cluster of two, so 1 is not an allowed member count.
  sizes: {allowed: List, list: [3, 5, 7, 9]}
  quorum: Majority
  times:
    gossipSeconds: 15
    stallSeconds: 300
    totalSeconds: 1800
    retrySeconds: 30
    # Lists of queues lag behind by some seconds.
    confirmSeconds: 10
    inFlightSeconds: 90
    settleSeconds: 15
