# The responses of VerneMQ's HTTP management API, with one behaviour per row. contract.rs defines the format.
# Sources are "file:lines" under apps/vmq_server/src of vernemq/vernemq 90ebd3e (2.2.0), unless a folder is given. clique/ is
# vernemq/clique 0.3.8-verne, and docker/ is vernemq/docker-vernemq 84855d5.
#
# `verified: true` means that real 2.1.1 and 2.2.0 brokers pass the row; `make test-vernemq` runs these rows. The others
# need a fault that only the simulator can produce, or an older version, and are based only on reading the sources.

# Request syntax.
- name: cluster show returns a table of member names and whether each is running
  source: ["vmq_server_cli.erl:175-195", "vmq_cli_json_writer.erl:57-63"]
  verified: true
  ask: {path: /api/v1/cluster/show, status: 200, json: {type: table, table: {<each>: {Node: "<text>", Running: "<boolean>"}}}}
- name: a lone node lists itself
  source: ["apps/vmq_swc/src/vmq_swc_peer_service_manager.erl:136-140"]
  verified: true
  ask: {path: /api/v1/cluster/show, status: 200, json: {table: [{Node: "{a}", Running: true}]}}
- name: only GET, HEAD and OPTIONS are accepted, even for commands that change state
  source: ["vmq_http_mgmt_api.erl:41-42"]
  verified: true
  ask: {method: POST, path: /api/v1/cluster/show, status: 405}
- name: an unknown command is a bad request
  source: ["vmq_http_mgmt_api.erl:65-77", "clique/clique_command.erl:111-120"]
  verified: true
  ask: {path: /api/v1/cluster/explode, status: 400}
- name: the cluster alias points to a command that no longer exists
  source: ["vmq_http_mgmt_api.erl:117", "vmq_server_cli.erl:176"]
  verified: true
  ask: {path: /api/v1/cluster, status: 400}
- name: an unknown argument is a bad request
  source: ["clique/clique_parser.erl:168-188"]
  verified: true
  ask: {path: "/api/v1/cluster/show?node=x", status: 400}
- name: an argument after a flag with a value is a bad request, so a sorted query does not work
  source: ["clique/clique_parser.erl:58-71", "clique/clique_parser.erl:120-121"]
  verified: true
  ask: {path: "/api/v1/cluster/leave?--kill_sessions&--timeout=5&node=nobody@nowhere", status: 400}
- name: an argument after a flag without a value becomes that flag's value
  source: ["clique/clique_parser.erl:118-119", "vmq_server_cli.erl:368-370"]
  verified: true
  ask: {path: "/api/v1/cluster/leave?--kill_sessions&node=nobody@nowhere", status: 200, json: {type: alert, alert: [{type: text, text: You have to provide a node}]}}
- name: a short flag without a value is a bad request
  source: ["vmq_http_mgmt_api.erl:107-108", "vmq_http_mgmt_api.erl:74-76"]
  verified: true
  ask: {path: "/api/v1/cluster/leave?node=nobody@nowhere&-k", status: 400}
- name: a leave without a node is an alert, with status 200
  source: ["vmq_server_cli.erl:368-370", "vmq_cli_json_writer.erl:78-82"]
  verified: true
  ask: {path: /api/v1/cluster/leave, status: 200, json: {type: alert, alert: [{type: text, text: You have to provide a node}]}}
- name: a non-numeric timeout is a bad request
  source: ["vmq_server_cli.erl:357-364"]
  verified: true
  ask: {path: "/api/v1/cluster/leave?node=nobody@nowhere&--timeout=soon", status: 400}
- name: a non-numeric interval crashes the request
  source: ["vmq_server_cli.erl:345-352", "vmq_server_cli.erl:377"]
  verified: true
  ask: {path: "/api/v1/cluster/leave?node={a}&--summary-interval=soon", status: 500}
- name: a join without a node is an alert
  source: ["vmq_server_cli.erl:533-537"]
  verified: true
  ask: {path: /api/v1/cluster/join, status: 200, json: {type: alert, alert: {<each>: {type: text, text: {<begins>: You have to provide a discovery node}}}}}

# API keys.
- name: a request without a key is rejected
  source: ["vmq_auth_apikey.erl:133-137", "vmq_auth_apikey.erl:126-132"]
  verified: true
  flags: ["--auth-mode=apikey"]
  ask: {path: /api/v1/cluster/show, status: 401}
- name: a request with a wrong key is rejected
  source: ["vmq_auth_apikey.erl:107-117"]
  verified: true
  flags: ["--auth-mode=apikey", "--api-key=right"]
  given: [{ask: {path: /api/v1/cluster/show, key: right, status: 200}}]
  ask: {path: /api/v1/cluster/show, key: wrong, status: 401}
- name: the command is validated before the key is checked
  source: ["vmq_http_mgmt_api.erl:57-77"]
  verified: true
  flags: ["--auth-mode=apikey"]
  ask: {path: /api/v1/cluster/explode, status: 400}
- name: a key added at one node works at a node that has not read its keys yet
  source: ["vmq_auth_apikey.erl:56-58"]
  verified: true
  nodes: 2
  flags: ["--auth-mode=apikey", '--knobs={"hears_keys_after_seconds": 0}']
  given:
  - admin: {of: a, words: api-key add key=right scope=mgmt}
  # A later subscription proves that the key has replicated, without sending a request that carries the key.
  - session: {at: a, client: c1}
  - ask: {of: b, path: /metrics, contains: ['router_subscriptions{node="{b}"} 1']}
  ask: {of: b, path: /api/v1/cluster/show, key: right, status: 200}
- name: a node reads its keys at the first request that carries one, and again only when a key is added at that node
  source: ["vmq_config.erl:get_env", "vmq_auth_apikey.erl:56-58"]
  verified: true
  nodes: 2
  flags: ["--auth-mode=apikey", '--knobs={"hears_keys_after_seconds": 0}']
  given:
  - ask: {of: b, path: /api/v1/cluster/show, key: right, status: 401}
  - admin: {of: a, words: api-key add key=right scope=mgmt}
  - session: {at: a, client: c1}
  - ask: {of: b, path: /metrics, contains: ['router_subscriptions{node="{b}"} 1']}
  ask: {of: b, path: /api/v1/cluster/show, key: right, status: 401}
  later:
  - admin: {of: b, words: api-key add key=right scope=mgmt}
  - ask: {of: b, path: /api/v1/cluster/show, key: right, status: 200}
- name: a request without a key does not make a node read its keys
  source: ["vmq_auth_apikey.erl:133-137"]
  verified: true
  nodes: 2
  flags: ["--auth-mode=apikey", '--knobs={"hears_keys_after_seconds": 0}']
  given:
  - ask: {of: b, path: /api/v1/cluster/show, status: 401}
  - admin: {of: a, words: api-key add key=right scope=mgmt}
  - session: {at: a, client: c1}
  - ask: {of: b, path: /metrics, contains: ['router_subscriptions{node="{b}"} 1']}
  ask: {of: b, path: /api/v1/cluster/show, key: right, status: 200}
- name: a key with another scope is rejected
  source: ["vmq_auth_apikey.erl:107-117", "vmq_http_mgmt_api.erl:60"]
  verified: true
  flags: ["--auth-mode=apikey"]
  given: [{admin: {of: a, words: api-key add key=right scope=health}}]
  ask: {path: /api/v1/cluster/show, key: right, status: 401}
- name: health, status and metrics need no key
  source: ["vmq_health_http.erl:72-78", "vmq_status_http.erl:52-58"]
  verified: true
  flags: ["--auth-mode=apikey"]
  ask: {path: /health/ping, status: 200, json: {status: OK}}

# Sessions.
- name: session show lists the connected clients of one node
  source: ["vmq_info_cli.erl:vmq_ql_callback"]
  verified: true
  nodes: 2
  given: [{online: {at: a, client: c1}}, {session: {at: a, client: c2}}, {online: {at: b, client: c3}}]
  ask: {path: "/api/v1/session/show?--client_id&--mountpoint&--statename=online&--node={a}&--limit=500", status: 200}
  later:
  - ask: {path: "/api/v1/session/show?--client_id&--mountpoint&--statename=online&--node={a}&--limit=500", json: {table: [{client_id: c1, mountpoint: ""}]}}
- name: session disconnect closes one connection and keeps its session, even if the ID looks like a flag
  source: ["vmq_info_cli.erl:vmq_session_disconnect_cmd"]
  verified: true
  given: [{online: {at: a, client: --cleanup}}, {online: {at: a, client: "a_b.c:d/e@f"}}]
  ask: {path: "/api/v1/session/disconnect?client-id=--cleanup", status: 200, json: {text: Done}}
  later:
  - ask: {path: /api/v1/listener/show, json: {table: {<some>: {type: mqtt, all_conns: 1}}}}
  - ask: {path: /api/v1/session/show, json: {table: {<some>: {client_id: --cleanup, is_online: false}}}}
  - ask: {path: "/api/v1/session/disconnect?client-id=a_b.c:d%2Fe@f", status: 200}
  - ask: {path: "/api/v1/session/show?--client_id&--mountpoint&--statename=online&--node={a}&--limit=500", json: {table: []}}
- name: an argument keeps an equals sign in its value
  source: ["clique/clique_parser.erl:parse_kv_args"]
  verified: true
  given: [{online: {at: a, client: c1}}, {online: {at: a, client: c1=}}]
  ask: {path: "/api/v1/session/disconnect?client-id=c1%3D", status: 200}
  later:
  - ask: {path: "/api/v1/session/show?--client_id&--mountpoint&--statename=online&--node={a}&--limit=500", json: {table: [{client_id: c1}]}}
- name: plus signs, and leading or repeated equals signs, select no other client
  source: ["clique/clique_parser.erl:parse_kv_args"]
  verified: true
  given: [{online: {at: a, client: "c=1"}}, {online: {at: a, client: "=c=1"}}, {online: {at: a, client: "c==1"}}, {online: {at: a, client: "c+=1"}}]
  ask: {path: "/api/v1/session/disconnect?client-id=%3Dc%3D1", status: 200}
  later:
  - ask: {path: "/api/v1/session/disconnect?client-id=c%3D%3D1", status: 200}
  - ask: {path: "/api/v1/session/disconnect?client-id=c%2B%3D1", status: 200}
  - ask: {path: "/api/v1/session/show?--client_id&--mountpoint&--statename=online&--node={a}&--limit=500", json: {table: [{client_id: "c=1"}]}}
- name: session show applies the profile's patterns before its limit
  source: ["vmq_info_cli.erl:vmq_ql_callback", "vmq_ql_query.erl:eval_op"]
  verified: true
  given: [{online: {at: a, client: "a b"}}, {online: {at: a, client: "/a"}}, {online: {at: a, client: "m+n/o="}}, {online: {at: a, client: "zä"}}]
  ask: {path: /api/v1/listener/show, status: 200}
  later:
  - ask:
      path: "/api/v1/session/show?--client_id&--mountpoint&--client_id=~%5CA%5B-a-zA-Z0-9_.%3A%40%2B%5Cx3d%5D%2B%28%2F%5B-a-zA-Z0-9_.%3A%40%2B%5Cx3d%5D%2B%29%2A%5Cz&--mountpoint=~%5CA%5Cz&--statename=online&--node={a}&--limit=2"
      json: {table: [{client_id: "m+n/o=", mountpoint: ""}]}
- name: after a soft leave, a node still counts and disconnects its clients
  source: ["vmq_ranch_config.erl:stop_all_mqtt_listeners"]
  verified: true
  nodes: 2
  given: [{online: {at: a, client: c1}}, {online: {at: a, client: c2}}]
  ask: {path: "/api/v1/cluster/leave?node={a}", status: 200}
  later:
  - ask: {path: /api/v1/listener/show, json: {table: {<some>: {type: mqtt, all_conns: 2}}}}
  - ask: {path: "/api/v1/session/disconnect?client-id=c1", status: 200}
  - ask: {path: /api/v1/listener/show, json: {table: {<some>: {type: mqtt, all_conns: 1}}}}
  - ask: {path: "/api/v1/session/show?--client_id&--mountpoint&--statename=online&--node={a}&--limit=500", json: {table: [{client_id: c2}]}}

# Health, status, metrics.
- name: a ping only shows that the process is running
  source: ["vmq_health_http.erl:35-36"]
  verified: true
  ask: {path: /health/ping, status: 200, json: {status: OK}}
- name: a running node is healthy
  source: ["vmq_health_http.erl:37-46"]
  verified: true
  ask: {path: /health, status: 200, json: {status: OK}}
- name: a suspended listener shows in the health of its node
  source: ["vmq_health_http.erl:47-56", "vmq_health_http.erl:111-129"]
  verified: true
  given: [{ask: {path: "/api/v1/cluster/leave?node={a}", status: 200}}]
  ask: {path: /health/listeners, status: 503, json: {status: DOWN, reason: {<some>: 76}}}
- name: a suspended listener makes the whole node unhealthy
  source: ["vmq_health_http.erl:37-46"]
  verified: true
  given: [{ask: {path: "/api/v1/cluster/leave?node={a}", status: 200}}]
  ask: {path: /health, status: 503, json: {status: DOWN, reasons: {<some>: {<begins>: Listeners are not ready}}}}
- name: node status returns a table
  source: ["vmq_info.erl:46-83"]
  verified: true
  ask: {path: /api/v1/node/status, status: 200, json: {type: table, table: {<some>: {Status: num_online, Value: 0}}}}
- name: a failing status endpoint returns an error without a body
  source: ["vmq_status_http.erl:67-88"]
  verified: false
  flags: ['--knobs={"status_fails": true}']
  ask: {path: /status.json, status: 500}
- name: a node stays healthy while another member is down
  source: ["vmq_health_http.erl:93-109"]
  verified: true
  nodes: 2
  given: [{kill: b}, {ask: {path: /api/v1/cluster/show, json: {table: {<some>: {Node: "{b}", Running: false}}}}}]
  ask: {path: /health, status: 200}
- name: a member that is down shows in the health of the whole cluster
  source: ["vmq_health_http.erl:131-146"]
  verified: true
  nodes: 2
  given: [{kill: b}, {ask: {path: /api/v1/cluster/show, json: {table: {<some>: {Node: "{b}", Running: false}}}}}]
  ask: {path: /health/listeners_full_cluster, status: 503, json: {status: DOWN, reasons: [At least one node is offline]}}
- name: the status reports the queried node first, with its listeners
  source: ["vmq_status_http.erl:67-88", "vmq_info.erl:46-83"]
  verified: true
  ask:
    path: /status.json
    status: 200
    json: [{"{a}": {num_online: "<number>", num_offline: "<number>", queue_in: "<number>", version: "<text>", mystatus: "<any>",
            listeners: {<each>: {type: "<text>", status: "<text>", ip: "<text>", port: "<number>"}}}}]
- name: the status reports every reachable node
  source: ["vmq_status_http.erl:68-77"]
  verified: true
  nodes: 2
  ask: {path: /status.json, status: 200, json: [{"{a}": {mystatus: [{"{a}": true, "{b}": true}]}, "{b}": {num_online: 0}}]}
- name: metrics have the 2.0 prefix, a node label, and one series per MQTT version
  source: ["vmq_metrics_http.erl:112-150", "apps/vmq_server/priv/vmq_server.schema:2145-2155"]
  verified: true
  ask:
    path: /metrics
    status: 200
    contains: ['vernemq_mqtt_publish_received{node="{a}",mqtt_version="4"} ', 'vernemq_mqtt_publish_received{node="{a}",mqtt_version="5"} ',
               'vernemq_netsplit_detected{node="{a}"} ', 'vernemq_queue_processes{node="{a}"} ']
- name: metrics of version 1.x have no prefix
  source: ["vmq_metrics_http.erl:54", "apps/vmq_server/priv/vmq_server.schema:2145-2155"]
  verified: false
  flags: ["--prometheus-namespace="]
  ask: {path: /metrics, status: 200, contains: ["\nmqtt_publish_received{node="]}

# Listeners.
- name: listener ports are reported as strings
  source: ["vmq_listener_cli.erl:435-444", "vmq_ranch_config.erl:205"]
  verified: true
  ask: {path: /api/v1/listener/show, status: 200, json: {type: table, table: {<each>: {type: "<text>", status: "<text>", address: "<text>", port: "<text>", mountpoint: "<text>", max_conns: "<any>", active_conns: "<number>", all_conns: "<number>"}}}}
- name: restarting an unknown listener crashes the request
  source: ["vmq_ranch_config.erl:87-90"]
  verified: true
  ask: {path: "/api/v1/listener/restart?address=127.0.0.1&port=1", status: 500}
- name: a listener can be recreated
  source: ["vmq_listener_cli.erl:280-303"]
  verified: true
  ask: {path: "/api/v1/listener/start?address=127.0.0.1&port=1884", status: 200, json: {type: text, text: Done}}
  later: [{ask: {path: /api/v1/listener/show, json: {table: {<some>: {type: mqtt, port: "1884", status: running}}}}}]

# Leave without --kill_sessions.
- name: a leave without teardown only suspends the member's listeners
  source: ["vmq_server_cli.erl:436-440", "vmq_ranch_config.erl:82-85"]
  verified: true
  nodes: 2
  given: [{online: {at: b, client: c1}}]
  ask: {of: b, path: "/api/v1/cluster/leave?node={b}", status: 200, json: {type: text, text: Done! Use -k to teardown and migrate existing sessions!}}
  later:
  - ask: {of: b, path: /api/v1/listener/show, json: {table: {<some>: {type: mqtt, status: suspended, active_conns: 1}}}}
  - ask: {of: b, path: /api/v1/listener/show, json: {table: {<some>: {type: http, status: running}}}}
  - agree
- name: a suspended listener restarts on the same address
  source: ["vmq_listener_cli.erl:374-400"]
  verified: true
  given: [{ask: {path: "/api/v1/listener/start?address=127.0.0.1&port=1884", status: 200}}, {ask: {path: "/api/v1/cluster/leave?node={a}", status: 200}}]
  ask: {path: "/api/v1/listener/restart?address=127.0.0.1&port=1884", status: 200, json: {type: text, text: Done}}
  later: [{ask: {path: /api/v1/listener/show, json: {table: {<some>: {port: "1884", status: running}}}}}]

# Leave with --kill_sessions.
- name: a leave with teardown moves every queue, removes the member, and stops its node
  source: ["vmq_server_cli.erl:392-421", "apps/vmq_swc/src/vmq_swc_plugin.erl:72-91"]
  verified: true
  nodes: 3
  given:
  - session: {at: c, client: c1}
  - session: {at: c, client: c2}
  - publish: {at: a, client: c1, messages: [m1, m2]}
  - publish: {at: b, client: c2, messages: [m3]}
  ask: {of: c, path: "/api/v1/cluster/leave?node={c}&--kill_sessions&--summary-interval=1&--timeout=5", status: 200, json: {type: text, text: Done}}
  later: [{exits: {node: c, code: 0}}, agree, {messages: [m1, m2, m3]}]
- name: survivors do not count a clean leave as a netsplit
  source: ["vmq_cluster.erl:247-262", "apps/vmq_server/test/vmq_cluster_SUITE.erl:471-527"]
  verified: true
  nodes: 3
  ask: {of: c, path: "/api/v1/cluster/leave?node={c}&--kill_sessions", status: 200}
  later: [{exits: {node: c, code: 0}}, agree, {ask: {of: a, path: /metrics, contains: ['netsplit_detected{node="{a}"} 0']}}]
- name: a leave can be sent to any member
  source: ["vmq_server_cli.erl:427-429"]
  verified: true
  nodes: 2
  given: [{session: {at: b, client: c1}}, {publish: {at: a, client: c1, messages: [m1]}}]
  ask: {of: a, path: "/api/v1/cluster/leave?node={b}&--kill_sessions", status: 200, json: {type: text, text: Done}}
  later: [{exits: {node: b, code: 0}}, agree, {messages: [m1]}]
- name: connected clients are disconnected, and their queues are moved
  source: ["vmq_server_cli.erl:398-404"]
  verified: true
  nodes: 2
  given: [{online: {at: b, client: c1}}, {publish: {at: a, client: c1, messages: [m1]}}]
  ask: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions", status: 200, json: {type: text, text: Done}}
  later: [{exits: {node: b, code: 0}}, {messages: [m1]}]
- name: a stuck session fails the leave with status 200, and the member stays without listeners
  source: ["vmq_server_cli.erl:416-420", "vmq_server_cli.erl:503-520"]
  verified: false
  nodes: 2
  given: [{turn: {node: b, knobs: {stuck: [c1]}}}, {online: {at: b, client: c1}}]
  ask: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions&--summary-interval=1&--timeout=2", status: 200, json: {type: text, text: "error, still online queues, check the logs, and retry!"}}
  later:
  - agree
  - ask: {of: b, path: /api/v1/listener/show, json: {table: {<none>: {type: mqtt}}}}
  # A deleted listener does not affect the health check.
  - ask: {of: b, path: /health/listeners, status: 200}
# With two survivors partitioned from each other, real brokers returned 500 after 8 and 13 s, and changed nothing.
- name: a member that is not ready blocks or crashes a leave
  source: ["vmq_server_cli.erl:490-501"]
  verified: false
  nodes: 3
  flags: ['--knobs={"reply_cut_seconds": 60}']
  given: [{turn: {node: a, knobs: {not_ready: true}}}, {online: {at: c, client: c1}}]
  ask: {of: c, path: "/api/v1/cluster/leave?node={c}&--kill_sessions&--timeout=1", status: 500, cut: true}
  later:
  - agree
  # The leave is still in its first phase, so it has changed nothing.
  - ask: {of: c, path: /api/v1/listener/show, json: {table: {<some>: {type: mqtt, status: running, active_conns: 1}}}}
- name: a member that is down blocks or crashes a leave
  source: ["vmq_server_cli.erl:490-501"]
  verified: true
  nodes: 3
  flags: ['--knobs={"reply_cut_seconds": 60}']
  given: [{kill: b}]
  ask: {of: c, path: "/api/v1/cluster/leave?node={c}&--kill_sessions", status: 500, cut: true}
  later: [{ask: {of: a, path: /api/v1/cluster/show, json: {table: {<some>: {Node: "{c}", Running: true}}}}}]
- name: a reply that takes longer than a minute is cut off, but the leave continues
  source: ["vmq_ranch_config.erl:415-444", "vmq_server_cli.erl:427"]
  verified: false
  nodes: 2
  flags: ['--knobs={"reply_cut_seconds": 100, "queues_per_second": 0.1}']
  given: [{session: {at: b, client: c1}}, {publish: {at: a, client: c1, messages: [m1]}}]
  ask: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions", cut: true}
  later: [{exits: {node: b, code: 0}}, agree, {messages: [m1]}]
- name: the last node disconnects its clients and then fails to leave
  source: ["vmq_reg.erl:780-781", "vmq_server_cli.erl:455-456"]
  verified: true
  given: [{online: {at: a, client: c1}}]
  ask: {path: "/api/v1/cluster/leave?node={a}&--kill_sessions", status: 200, json: {type: text, text: "Unknown error: no_target_available"}}
  later:
  - ask: {path: /api/v1/listener/show, json: {table: {<none>: {type: mqtt}}}}
  - ask: {path: /metrics, contains: ['active_mqtt_connections{node="{a}"} 0']}
- name: a second leave is not rejected while one is in progress
  source: ["vmq_server_cli.erl:422-435"]
  verified: false
  nodes: 2
  flags: ['--knobs={"reply_cut_seconds": 3600, "queues_per_second": 2, "lingers": true}']
  given:
  - session: {at: b, client: c1}
  - session: {at: b, client: c2}
  - publish: {at: a, client: c1, messages: [m1]}
  - send: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions"}
  - ask: {of: b, path: /api/v1/listener/show, json: {table: {<none>: {type: mqtt}}}}
  ask: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions", status: 200, json: {type: text, text: Done}}
  later: [{ask: {of: a, path: /api/v1/cluster/show, json: {table: [{Node: "{a}"}]}}}, {messages: [m1]}]
- name: if two nodes leave at once, queues moved from one to the other are lost
  source: ["vmq_server_cli.erl:378", "vmq_reg.erl:803-827"]
  verified: false
  nodes: 3
  flags: ['--knobs={"reply_cut_seconds": 3600, "queues_per_second": 4}']
  given:
  - session: {at: c, client: c10}
  - publish: {at: c, client: c10, messages: [m10]}
  - session: {at: c, client: c11}
  - publish: {at: c, client: c11, messages: [m11]}
  - session: {at: c, client: c12}
  - publish: {at: c, client: c12, messages: [m12]}
  - session: {at: c, client: c13}
  - publish: {at: c, client: c13, messages: [m13]}
  - session: {at: c, client: c14}
  - publish: {at: c, client: c14, messages: [m14]}
  - session: {at: c, client: c15}
  - publish: {at: c, client: c15, messages: [m15]}
  - session: {at: c, client: c16}
  - publish: {at: c, client: c16, messages: [m16]}
  - session: {at: c, client: c17}
  - publish: {at: c, client: c17, messages: [m17]}
  - session: {at: c, client: c18}
  - publish: {at: c, client: c18, messages: [m18]}
  - session: {at: c, client: c19}
  - publish: {at: c, client: c19, messages: [m19]}
  - session: {at: c, client: c20}
  - publish: {at: c, client: c20, messages: [m20]}
  - session: {at: c, client: c21}
  - publish: {at: c, client: c21, messages: [m21]}
  - session: {at: c, client: c22}
  - publish: {at: c, client: c22, messages: [m22]}
  - session: {at: c, client: c23}
  - publish: {at: c, client: c23, messages: [m23]}
  - session: {at: c, client: c24}
  - publish: {at: c, client: c24, messages: [m24]}
  - session: {at: c, client: c25}
  - publish: {at: c, client: c25, messages: [m25]}
  - session: {at: c, client: c26}
  - publish: {at: c, client: c26, messages: [m26]}
  - session: {at: c, client: c27}
  - publish: {at: c, client: c27, messages: [m27]}
  - turn: {node: b, knobs: {lingers: true}}
  - send: {of: c, path: "/api/v1/cluster/leave?node={c}&--kill_sessions"}
  - ask: {of: c, path: /api/v1/listener/show, json: {table: {<none>: {type: mqtt}}}}
  ask: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions", status: 200, json: {type: text, text: Done}}
  later: [{exits: {node: c, code: 0}}, {kill: b}, {lost: [m10, m11, m12, m13, m14, m15, m16, m17, m18, m19, m20, m21, m22, m23, m24, m25, m26, m27]}]
- name: survivors that learn of a removal late still list the member
  source: ["apps/vmq_swc/src/vmq_swc_plugin.erl:79-81", "apps/vmq_swc/src/vmq_swc_peer_service_gossip.erl:80-108"]
  verified: false
  nodes: 3
  given:
  - turn: {node: b, knobs: {hears_after_seconds: 300}}
  - send: {of: c, path: "/api/v1/cluster/leave?node={c}&--kill_sessions"}
  - ask: {of: a, path: /api/v1/cluster/show, json: {table: {<none>: {Node: "{c}"}}}}
  ask: {of: b, path: /api/v1/cluster/show, status: 200, json: {table: {<some>: {Node: "{c}"}}}}
  later: [{exits: {node: c, code: 0}}, agree]

# After a leave.
- name: a node that restarts on its old data is alone, healthy, and serves clients
  source: ["apps/vmq_swc/src/vmq_swc_plugin.erl:84-87", "apps/vmq_swc/src/vmq_swc_peer_service.erl:57-66"]
  verified: true
  nodes: 2
  given:
  - session: {at: b, client: c1}
  - send: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions"}
  - exits: {node: b, code: 0}
  - start: b
  ask: {of: b, path: /health, status: 200}
  later:
  - ask: {of: b, path: /api/v1/cluster/show, json: {table: [{Node: "{b}", Running: true}]}}
  - ask: {of: a, path: /api/v1/cluster/show, json: {table: [{Node: "{a}", Running: true}]}}
  - online: {at: b, client: c9}
- name: a node with a history cannot join
  source: ["apps/vmq_swc/src/vmq_swc_peer_service.erl:52-66", "vmq_server_cli.erl:543-544"]
  verified: true
  nodes: 2
  given:
  - send: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions"}
  - exits: {node: b, code: 0}
  - start: b
  ask: {of: b, path: "/api/v1/cluster/join?discovery-node={a}", status: 500}
- name: a node that starts without data rejoins by itself
  source: ["docker/bin/vernemq.sh:173-188", "docker/bin/join_cluster.sh:1-40"]
  verified: true
  nodes: 2
  given:
  - send: {of: b, path: "/api/v1/cluster/leave?node={b}&--kill_sessions"}
  - exits: {node: b, code: 0}
  - wipe: b
  - start: b
  ask: {of: b, path: /health/ping, status: 200}
  later: [agree]
- name: even a node that was never used reports a history
  source: ["vmq_server_cli.erl:155-173"]
  verified: true
  ask: {path: /api/v1/node/history, status: 200, json: {type: text, text: existing_state}}

# A member that is down.
- name: a node stopped by SIGTERM does not leave, and the others see a netsplit
  source: ["docker/bin/vernemq.sh:383-417", "vmq_cluster.erl:255-257"]
  verified: true
  nodes: 2
  given: [{terminate: {node: b, code: 143}}]
  ask: {of: a, path: /health/ping, status: 200}
  later:
  - ask: {of: a, path: /api/v1/cluster/show, json: {table: {<some>: {Node: "{b}", Running: false}}}}
  - ask: {of: a, path: /metrics, contains: ['netsplit_detected{node="{a}"} 1', 'netsplit_resolved{node="{a}"} 0']}
  - publishRefused: {at: a, client: c1}
- name: a member that restarts with its data keeps its membership and messages
  source: ["apps/vmq_swc/src/vmq_swc_peer_service_manager.erl:233-251", "vmq_cluster.erl:252-254"]
  verified: true
  nodes: 2
  given:
  - session: {at: b, client: c1}
  - publish: {at: a, client: c1, messages: [m1]}
  - kill: b
  - ask: {of: a, path: /metrics, contains: ['netsplit_detected{node="{a}"} 1']}
  - start: b
  ask: {of: b, path: /health, status: 200}
  later: [agree, {messages: [m1]}, {ask: {of: a, path: /metrics, contains: ['netsplit_resolved{node="{a}"} 1']}}]
- name: the same leave call removes a member that is down, and its stored messages are lost
  source: ["vmq_server_cli.erl:381-391", "vmq_reg.erl:934-998", "apps/vmq_server/test/vmq_cluster_SUITE.erl:547-600"]
  verified: true
  nodes: 3
  given:
  - session: {at: c, client: c1}
  - publish: {at: a, client: c1, messages: [m1]}
  - kill: c
  # No short --timeout: VerneMQ reports a failure if the survivors take exactly that many seconds to become ready.
  ask: {of: a, path: "/api/v1/cluster/leave?node={c}", status: 200, json: {type: text, text: Done}}
  later:
  - agree
  - messages: []
  # The queue was recreated on a survivor.
  - publish: {at: b, client: c1, messages: [m2]}
  - messages: [m2]
- name: a member that the queried node cannot reach is removed although it is still serving
  source: ["vmq_server_cli.erl:380-384"]
  verified: false
  nodes: 3
  given: [{session: {at: c, client: c1}}, {publish: {at: c, client: c1, messages: [m1]}}, {turn: {node: a, knobs: {unreachable: ["{c}"]}}}]
  ask: {of: a, path: "/api/v1/cluster/leave?node={c}&--kill_sessions", status: 200, json: {type: text, text: Done}}
  later:
  - ask: {of: b, path: /api/v1/cluster/show, json: {table: {<none>: {Node: "{c}"}}}}
  - ask: {of: c, path: /api/v1/listener/show, json: {table: {<some>: {type: mqtt, status: running}}}}
- name: removing an unknown name returns the same success response
  source: ["vmq_server_cli.erl:384", "vmq_server_cli.erl:482-488"]
  verified: true
  nodes: 2
  ask: {of: a, path: "/api/v1/cluster/leave?node=VerneMQ@nobody", status: 200, json: {type: text, text: Done}}
  later: [agree]
- name: with two dead members, the first is removed but its queues are not repaired
  source: ["vmq_server_cli.erl:384-391", "vmq_server_cli.erl:490-501"]
  verified: true
  nodes: 3
  flags: ['--knobs={"reply_cut_seconds": 60}']
  given: [{session: {at: b, client: c1}}, {kill: b}, {kill: c}]
  ask: {of: a, path: "/api/v1/cluster/leave?node={b}", status: 500, cut: true}
  later:
  - ask: {of: a, path: /api/v1/cluster/show, json: {table: {<none>: {Node: "{b}"}}}}
  - ask: {of: a, path: /api/v1/session/show, json: {table: {<none>: {client_id: c1}}}}
- name: the node that removes a dead member deletes its own member list on disk
  source: ["apps/vmq_swc/src/vmq_swc_plugin.erl:84-87"]
  verified: false
  nodes: 3
  given:
  - session: {at: a, client: c1}
  - kill: c
  - ask: {of: a, path: "/api/v1/cluster/leave?node={c}", status: 200}
  - turn: {node: b, knobs: {unreachable: ["{a}"]}}
  - kill: a
  - start: a
  ask: {of: a, path: /api/v1/cluster/show, status: 200, json: {table: [{Node: "{a}", Running: true}]}}
  later: [{turn: {node: b, knobs: {unreachable: []}}}, agree]
