# A status in format 1, as commit dddc804 stores it: the history and the record that its tests expect, and its built-in
# VerneMQ profile. Never edit this file: clusters may still hold such a status.
apiVersion: metricautoscaler.dev/v1alpha1
kind: MetricAutoscaler
metadata: {name: vernemq}
status:
  history: >-
    1 acting d3-5@1795348000000+10000 d4@1795348090000+ u7@1795348090000+ c2>3@1795348091000o
    c2>3@1795348091000f c2>3@1795348091000a n@1795348092000 h@1795348093000 b@1795348094000=rate
    g@1795348095000=a l@1795348096000=b s@1795348097000=c m@1795348096000=d
  lastReplicas: 5
  operation:
    id: 5-to-4-x
    kind: Leave
    member: VerneMQ@vernemq-4.vernemq
    phase: Draining
    record: >-
      1 leave:draining:1:committed id=5-to-4-x epoch=7 target=t-1 size=5>4>3 floor=2
      member=4/uid-4/VerneMQ@vernemq-4.vernemq with=uid-0 with=uid-1 reached=2 digest=d
      step=soft/rup step=hard/c began=1795348773500 since=1795348774500 sent=1795348774500
      attempt=1@1795348774500=unclear
    profile: >-
      {"member": {"name": "VerneMQ@$(pod).$(service).$(namespace).svc.$(domain)", "port": 8888, "container":
      "vernemq", "credential": {"name": "vernemq-api-key", "header": "x-api-key", "optional": true}}, "membership":
      {"members": {"http": {"path": "/api/v1/cluster/show"}, "expr": "json.table.map(row, row.Node)"}, "healthy":
      {"http": {"path": "/api/v1/cluster/show"}, "expr": "json.table.size() > 0 && json.table.all(row,
      row.Running)"}}, "subject": {"idle": {"http": {"path": "/api/v1/listener/show"}, "expr": "json.table.size() > 0
      && !json.table.exists(row, row.type in ['mqtt', 'mqtts', 'mqttws', 'mqttwss'] && row.all_conns > 0)"},
      "leaving": [{"http": {"path": "/api/v1/listener/show"}, "expr": "!json.table.exists(row, row.type in ['mqtt',
      'mqtts', 'mqttws', 'mqttwss'])"}, {"http": {"path": "/api/v1/cluster/show"}, "expr": "!json.table.all(row,
      row.Running)"}]}, "gates": [{"name": "netsplit", "at": "Always", "ask": {"promql":
      "sum(increase(vernemq_netsplit_detected{namespace=\"$(namespace)\",pod=~\"$(target)-[0-9]+\"}[5m]) or
      increase(netsplit_detected{namespace=\"$(namespace)\",pod=~\"$(target)-[0-9]+\"}[5m]))", "expr": "value ==
      0.0"}}, {"name": "vernemq-1-13-or-newer", "at": "Start", "ask": {"of": "Leaving", "http": {"path":
      "/api/v1/listener/show"}, "expr": "json.table.size() > 0 && json.table.all(row, has(row.address) &&
      has(row.all_conns))"}}], "drain": [{"name": "soft", "repeatable": true, "doneWhen": {"of": "Leaving", "http":
      {"path": "/api/v1/listener/show"}, "expr": "json.table.size() > 0 && !json.table.exists(row, row.type in
      ['mqtt', 'mqtts', 'mqttws', 'mqttwss'] && row.status == 'running')"}, "act": {"to": "Leaving", "http": {"path":
      "/api/v1/cluster/leave", "query": [{"name": "node", "value": "$(leaving.name)"}]}, "okWhen": "json.type ==
      'text' && json.text.startsWith('Done')", "refusedWhen": "status in [400, 401, 403, 404, 405]"}, "undo":
      {"residue": {"of": "Leaving", "http": {"path": "/api/v1/listener/show"}, "expr": "json.table.exists(row,
      row.type in ['mqtt', 'mqtts', 'mqttws', 'mqttwss'] && row.status != 'running')"}, "act": {"to": "Leaving",
      "forEach": {"http": {"path": "/api/v1/listener/show"}, "expr": "json.table.filter(row, row.type in ['mqtt',
      'mqtts', 'mqttws', 'mqttwss'] && row.status != 'running')"}, "http": {"path": "/api/v1/listener/restart",
      "query": [{"name": "address", "value": "$(item.address)"}, {"name": "port", "value": "$(item.port)"}]},
      "refusedWhen": "status in [400, 401, 403, 404, 405]"}, "endsWithPod": true}}, {"name": "hard", "commits": true,
      "doneWhen": {"of": "EachSurvivor", "expr": "!(leaving.name in members)"}, "act": {"to": "Leaving", "http":
      {"path": "/api/v1/cluster/leave", "query": [{"name": "node", "value": "$(leaving.name)"}, {"name":
      "--kill_sessions"}, {"name": "--summary-interval", "value": "1"}, {"name": "--timeout", "value": "300"}]},
      "okWhen": "json.type == 'text' && json.text == 'Done'", "refusedWhen": "status in [400, 401, 403, 404, 405]"}}],
      "drained": {"expr": "!(leaving.name in members)"}, "progress": {"http": {"path": "/status.json"}, "expr":
      "json.filter(node, member.name in node)[0][member.name].num_offline"}, "forget": {"to": "AnySurvivor",
      "timeoutSeconds": 60, "http": {"path": "/api/v1/cluster/leave", "query": [{"name": "node", "value":
      "$(leaving.name)"}]}, "okWhen": "json.type == 'text' && json.text == 'Done'", "refusedWhen": "status in [400,
      401, 403, 404, 405]"}, "quorum": "One", "times": {"gossipSeconds": 30, "stallSeconds": 300, "totalSeconds":
      3600, "retrySeconds": 30, "confirmSeconds": 0, "inFlightSeconds": 90, "settleSeconds": 30}}
