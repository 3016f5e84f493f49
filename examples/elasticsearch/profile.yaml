# How a node of Elasticsearch 7.17 or newer leaves: its name comes on the list of nodes that get no data, its shards move to the
# others, its pod goes, and its name is taken off the list again. Other names on the list stay.
#
# All nodes are pods of one StatefulSet, and each is called after its pod (node.name).
apiVersion: metricautoscaler.dev/v1alpha1
kind: MembershipProfile
metadata:
  name: elasticsearch
spec:
  member:
    name: $(pod)
    port: 9200
    container: elasticsearch
    # Such as "ApiKey ...", of a user that may monitor and manage the cluster.
    credential: {name: elasticsearch, header: authorization, optional: true}
  membership:
    members:
      http: {path: /_cat/nodes, query: [{name: format, value: json}, {name: h, value: name}]}
      expr: json.map(node, node.name)
    healthy:
      http: {path: /_cluster/health}
      expr: json.status == 'green'
  subject:
    idle:
      http: {path: /_cat/allocation/$(leaving.name), query: [{name: format, value: json}, {name: h, value: "node,shards"}]}
      expr: json.exists(row, row.node == leaving.name && row.shards == '0')
  drain:
  - name: exclude
    repeatable: true
    doneWhen:
      of: EachSurvivor
      http: {path: /_cluster/settings, query: [{name: flat_settings, value: "true"}]}
      expr: leaving.name in json.persistent['cluster.routing.allocation.exclude._name'].split(',')
    act:
      to: AnySurvivor
      # The whole list is one text: what stands there is read first. Two writers at the same moment can undo each other.
      forEach:
        http: {path: /_cluster/settings, query: [{name: flat_settings, value: "true"}]}
        expr: >-
          ['cluster.routing.allocation.exclude._name' in json.persistent
          ? json.persistent['cluster.routing.allocation.exclude._name'] : '']
      http:
        method: PUT
        path: /_cluster/settings
        body: '{"persistent": {"cluster.routing.allocation.exclude._name": "$(item),$(leaving.name)"}}'
    undo:
      # The next pod has the same name, and would never get a shard. So the others are asked, also when the pod is gone.
      residue:
        of: EachSurvivor
        http: {path: /_cluster/settings, query: [{name: flat_settings, value: "true"}]}
        expr: >-
          'cluster.routing.allocation.exclude._name' in json.persistent
          && leaving.name in json.persistent['cluster.routing.allocation.exclude._name'].split(',')
      act:
        to: AnySurvivor
        forEach:
          http: {path: /_cluster/settings, query: [{name: flat_settings, value: "true"}]}
          expr: >-
            [json.persistent['cluster.routing.allocation.exclude._name'].split(',')
            .filter(name, name != leaving.name && name != '').join(',')]
        http:
          method: PUT
          path: /_cluster/settings
          body: '{"persistent": {"cluster.routing.allocation.exclude._name": "$(item)"}}'
  drained:
    http: {path: /_cat/allocation/$(leaving.name), query: [{name: format, value: json}, {name: h, value: "node,shards"}]}
    expr: json.exists(row, row.node == leaving.name && row.shards == '0')
  # Shards that are still on the member.
  progress:
    http: {path: /_cat/allocation/$(leaving.name), query: [{name: format, value: json}, {name: h, value: "node,shards"}]}
    expr: int(json[0].shards)
  quorum: Majority
  times:
    gossipSeconds: 10
    # One large shard may take this long.
    stallSeconds: 3600
    totalSeconds: 86400
    retrySeconds: 10
    confirmSeconds: 5
    inFlightSeconds: 30
    settleSeconds: 15
