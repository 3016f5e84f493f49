# VerneMQ with its chart's defaults: a headless Service, and the management and status modules on port 8888 of the pod.
# The API key is looked up for the autoscaler's namespace; with auth.mode=noauth, none is needed.
#
# These facts determine the design (file names are from vernemq/vernemq):
# - cluster/leave does everything. If the broker that gets the request can ping the named node, that node leaves cleanly.
#   Otherwise it is dropped with its messages (vmq_server_cli.erl). So the request goes to the leaving member itself.
# - "Done" and HTTP 200 prove nothing, and a response after 60 s is lost while the work continues (vmq_ranch_config.erl).
# - Arguments must precede flags, and only long flags are accepted.
# - With --kill_sessions, the node stops itself at the end, and the kubelet restarts it under the same pod UID.
apiVersion: metricautoscaler.dev/v1alpha1
kind: MembershipProfile
metadata:
  name: vernemq
spec:
  recognize:
    images: [vernemq, docker-vernemq]
    # Without this flag, cluster leave only closes the listeners.
    hookFlags: [-k, --kill_sessions]
  member:
    name: VerneMQ@$(pod).$(service).$(namespace).svc.$(domain)
    port: 8888
    container: vernemq
    credential:
      name: vernemq-api-key
      header: x-api-key
      optional: true
  membership:
    members:
      http: {path: /api/v1/cluster/show}
      expr: json.table.map(row, row.Node)
    healthy:
      http: {path: /api/v1/cluster/show}
      expr: json.table.size() > 0 && json.table.all(row, row.Running)
  subject:
    # num_online of /status.json is not used, because it omits WebSocket clients before VerneMQ 2.1.2.
    idle:
      http: {path: /api/v1/listener/show}
      expr: >-
        json.table.size() > 0
        && !json.table.exists(row, row.type in ['mqtt', 'mqtts', 'mqttws', 'mqttwss'] && row.all_conns > 0)
    leaving:
    # With --kill_sessions the MQTT listeners are deleted, not only suspended.
    - http: {path: /api/v1/listener/show}
      expr: "!json.table.exists(row, row.type in ['mqtt', 'mqtts', 'mqttws', 'mqttwss'])"
    # Before it deletes the listeners, the broker waits indefinitely until every other member reports that it is ready.
    - http: {path: /api/v1/cluster/show}
      expr: "!json.table.all(row, row.Running)"
  gates:
  # Only recent netsplits count, because a plain stop of a member also counts as one and may never be resolved. Before
  # VerneMQ 2.0, metrics have no prefix.
  - name: netsplit
    at: Always
    ask:
      promql: >-
        sum(increase(vernemq_netsplit_detected{namespace="$(namespace)",pod=~"$(target)-[0-9]+"}[5m])
        or increase(netsplit_detected{namespace="$(namespace)",pod=~"$(target)-[0-9]+"}[5m]))
      expr: value == 0.0
  # Before VerneMQ 1.13, a listener reports neither its connections nor its address, which is needed to restart it.
  - name: vernemq-1-13-or-newer
    at: Start
    ask:
      of: Leaving
      http: {path: /api/v1/listener/show}
      expr: json.table.size() > 0 && json.table.all(row, has(row.address) && has(row.all_conns))
  drain:
  # Suspends the MQTT listeners. Connected clients stay, and new ones are rejected. This step can be undone.
  - name: soft
    repeatable: true
    doneWhen:
      of: Leaving
      http: {path: /api/v1/listener/show}
      expr: >-
        json.table.size() > 0
        && !json.table.exists(row, row.type in ['mqtt', 'mqtts', 'mqttws', 'mqttwss'] && row.status == 'running')
    act:
      to: Leaving
      http:
        path: /api/v1/cluster/leave
        query:
        - {name: node, value: $(leaving.name)}
      okWhen: json.type == 'text' && json.text.startsWith('Done')
      refusedWhen: status in [400, 401, 403, 404, 405]
    undo:
      residue:
        of: Leaving
        http: {path: /api/v1/listener/show}
        expr: json.table.exists(row, row.type in ['mqtt', 'mqtts', 'mqttws', 'mqttwss'] && row.status != 'running')
      act:
        to: Leaving
        forEach:
          http: {path: /api/v1/listener/show}
          expr: json.table.filter(row, row.type in ['mqtt', 'mqtts', 'mqttws', 'mqttwss'] && row.status != 'running')
        http:
          path: /api/v1/listener/restart
          query:
          - {name: address, value: $(item.address)}
          - {name: port, value: $(item.port)}
        refusedWhen: status in [400, 401, 403, 404, 405]
      endsWithPod: true
  # Disconnects the remaining clients, moves the queues, leaves the cluster and stops the node. It is sent only once,
  # because a second call would start a second migration.
  - name: hard
    commits: true
    doneWhen:
      of: EachSurvivor
      expr: "!(leaving.name in members)"
    act:
      to: Leaving
      http:
        path: /api/v1/cluster/leave
        query:
        - {name: node, value: $(leaving.name)}
        - {name: --kill_sessions}
        - {name: --summary-interval, value: "1"}
        - {name: --timeout, value: "300"}
      okWhen: json.type == 'text' && json.text == 'Done'
      refusedWhen: status in [400, 401, 403, 404, 405]
  # The step `move`. `hard` assigns each queue to a random broker, while its reconnecting client claims it for another
  # (vmq_reg.erl). With thousands of clients, that keeps them offline for minutes, and loses messages.
  moveClients:
    before: hard
    clientsPerSecond: 32
    waitSeconds: 30
    # These fail after `soft` (vmq_health_http.erl). The charts up to 2.0.1 use /health for liveness.
    failingProbes:
      paths: [/health, /health/listeners, /health/listeners_full_cluster]
      ports: [mqtt, mqtts, ws, wss, "1883", "8883"]
      safePath: /health/ping
    # `hard` moves an offline session's subscription before its queue, and drops the messages that arrive in between
    # (vmq_reg.erl). These counters come from the broker itself, because a scrape would be too old for the commit.
    backlog:
      added:
        http: {path: /status.json}
        expr: json.filter(node, member.name in node)[0][member.name].queue_in
      removed:
      - http: {path: /status.json}
        expr: json.filter(node, member.name in node)[0][member.name].queue_out
      - http: {path: /status.json}
        expr: json.filter(node, member.name in node)[0][member.name].queue_drop
      - http: {path: /status.json}
        expr: json.filter(node, member.name in node)[0][member.name].queue_unhandled
      # Before VerneMQ 2.1.2, this includes connected WebSocket clients, so the estimate is too high.
      sessions:
        http: {path: /status.json}
        expr: json.filter(node, member.name in node)[0][member.name].num_offline
      millisecondsPerSession: 10
  drained:
    expr: "!(leaving.name in members)"
  progress:
    http: {path: /status.json}
    expr: json.filter(node, member.name in node)[0][member.name].num_offline
  # For a member whose pod is gone. A broker that cannot ping it drops it, and then moves its sessions during the same
  # request, but only if all other brokers are up.
  # The clients keep their subscriptions, but lose their queued messages.
  forget:
    to: AnySurvivor
    timeoutSeconds: 60
    http:
      path: /api/v1/cluster/leave
      query:
      - {name: node, value: $(leaving.name)}
    okWhen: json.type == 'text' && json.text == 'Done'
    refusedWhen: status in [400, 401, 403, 404, 405]
  # VerneMQ's own listener.max_connection_lifetime also spreads clients. But it disconnects every client in every
  # lifetime, and those that arrived together go offline together.
  rebalance:
    connections:
      http: {path: /api/v1/listener/show}
      expr: json.table.map(row, row.type in ['mqtt', 'mqtts', 'mqttws', 'mqttwss'], row.all_conns)
    # --is_online=true would also match sessions that are moving away. A disconnect applies to the default mountpoint, so
    # an ID from another mountpoint would select a different client.
    # The order of the list never changes, so without the two patterns, clients that cannot be moved would fill it. A
    # flag's value cannot contain an equals sign, so the pattern has \x3d.
    clients:
      http:
        path: /api/v1/session/show
        query:
        - {name: --client_id}
        - {name: --mountpoint}
        - {name: --client_id, value: '~\A[-a-zA-Z0-9_.:@+\x3d]+(/[-a-zA-Z0-9_.:@+\x3d]+)*\z'}
        - {name: --mountpoint, value: '~\A\z'}
        - {name: --statename, value: online}
        - {name: --node, value: $(member.name)}
        - {name: --limit, value: "500"}
      expr: json.table.map(row, row.mountpoint == '', row.client_id)
    # Before VerneMQ 2.0, a pattern matches no client.
    fallbackClients:
      http:
        path: /api/v1/session/show
        query:
        - {name: --client_id}
        - {name: --mountpoint}
        - {name: --statename, value: online}
        - {name: --node, value: $(member.name)}
        - {name: --limit, value: "500"}
      expr: json.table.map(row, row.mountpoint == '', row.client_id)
    # session/disconnect/batch is not used, because it also counts offline sessions.
    disconnect:
      path: /api/v1/session/disconnect
      query:
      - {name: client-id, value: $(item)}
  quorum: One
  times:
    # Gossip runs every 15 s, and VerneMQ checks cluster readiness every 10 s.
    gossipSeconds: 30
    stallSeconds: 300
    totalSeconds: 3600
    retrySeconds: 30
    # The node that has left restarts alone within a minute or two, so its pod must be removed without delay.
    confirmSeconds: 0
    # VerneMQ closes the request after 60 s.
    inFlightSeconds: 90
    settleSeconds: 30
