# Elasticsearch and OpenSearch. The operator excludes a node from shard allocation, waits until its shards have moved, removes its
# pod, and takes the name off the list of excluded nodes again. Other names on the list stay. It is also built in as `opensearch`.
#
# All nodes must be pods of one StatefulSet, and each must be named after its pod (node.name).
apiVersion: metricautoscaler.dev/v1alpha1
kind: MembershipProfile
metadata:
  name: elasticsearch
spec:
  recognize:
    images: [elasticsearch, elasticsearch-oss, opensearch]
    onlyWithClaims: true
  member:
    name: $(pod)
    port: 9200
    container: elasticsearch
    # Such as "ApiKey ..." or "Basic ...", of a user that may monitor and manage the cluster.
    credential: {name: elasticsearch, header: authorization, optional: true}
  membership:
    members:
      http: {path: /_cat/nodes, query: [{name: format, value: json}, {name: h, value: name}]}
      expr: json.map(node, node.name)
    # A yellow cluster must be able to scale up: a new node may be what its unassigned replicas need.
    healthy:
      http: {path: /_cluster/health}
      expr: json.status in ['green', 'yellow']
  subject:
    # _cat/allocation counts a moving shard only at its source, and the exclusion does not cancel a move. So a node with
    # 0 shards may be about to receive one.
    idle:
      http: {path: /_cluster/health}
      expr: json.relocating_shards == 0 && json.initializing_shards == 0
    # A node without shards only forwards requests.
    mayStayReady: true
  gates:
  - name: green-and-no-shard-moving
    at: Start
    ask:
      http: {path: /_cluster/health}
      expr: json.status == 'green' && json.relocating_shards == 0
  # A transient setting would override the persistent one that the step writes.
  - name: no-transient-exclude-name
    at: Always
    ask:
      http: {path: /_cluster/settings, query: [{name: filter_path, value: transient.cluster.routing.allocation.exclude._name}]}
      expr: "!has(json.transient)"
  drain:
  - name: exclude
    repeatable: true
    doneWhen:
      of: EachSurvivor
      http: {path: /_cluster/settings, query: [{name: flat_settings, value: "true"}]}
      expr: leaving.name in json.persistent['cluster.routing.allocation.exclude._name'].items(',')
    act:
      to: AnySurvivor
      # The list can only be written as a whole, so it is read first. Two writers at the same moment can undo each other.
      forEach:
        http: {path: /_cluster/settings, query: [{name: flat_settings, value: "true"}]}
        expr: >-
          ['cluster.routing.allocation.exclude._name' in json.persistent
          ? json.persistent['cluster.routing.allocation.exclude._name'].items(',').join(',') : '']
      http:
        method: PUT
        path: /_cluster/settings
        body: '{"persistent": {"cluster.routing.allocation.exclude._name": "$(item),$(leaving.name)"}}'
    undo:
      # The next pod has the same name, and would never get a shard. So the other nodes are queried, even after the pod
      # is gone.
      residue:
        of: EachSurvivor
        http: {path: /_cluster/settings, query: [{name: flat_settings, value: "true"}]}
        expr: >-
          'cluster.routing.allocation.exclude._name' in json.persistent
          && leaving.name in json.persistent['cluster.routing.allocation.exclude._name'].items(',')
      act:
        to: AnySurvivor
        forEach:
          http: {path: /_cluster/settings, query: [{name: flat_settings, value: "true"}]}
          expr: >-
            [json.persistent['cluster.routing.allocation.exclude._name'].items(',')
            .filter(name, name != leaving.name).join(',')]
        http:
          method: PUT
          path: /_cluster/settings
          body: '{"persistent": {"cluster.routing.allocation.exclude._name": "$(item)"}}'
  drained:
    http: {path: /_cat/allocation/$(leaving.name), query: [{name: format, value: json}, {name: h, value: "node,shards"}]}
    expr: json.exists(row, row.node == leaving.name && row.shards == '0')
  # The shards that are still on the node. The response may also have a row for unassigned shards.
  progress:
    http: {path: /_cat/allocation/$(leaving.name), query: [{name: format, value: json}, {name: h, value: "node,shards"}]}
    expr: int(json.filter(row, row.node == leaving.name)[0].shards)
  quorum: Majority
  times:
    gossipSeconds: 10
    # One large shard may take this long.
    stallSeconds: 3600
    totalSeconds: 86400
    retrySeconds: 10
    # `drained` and `idle` are separate requests, and a shard may arrive between them.
    confirmSeconds: 5
    inFlightSeconds: 30
    settleSeconds: 15
