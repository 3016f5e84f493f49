# RabbitMQ as an autoscaled StatefulSet. It has no spec.replicas, because the autoscaler owns that field.
#
# The README shows how to create the Secrets that the pods need.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rabbitmq
  labels:
    app.kubernetes.io/name: rabbitmq
data:
  enabled_plugins: |
    [rabbitmq_management, rabbitmq_mqtt, rabbitmq_prometheus].
  rabbitmq.conf: |
    cluster_formation.peer_discovery_backend = classic_config
    cluster_partition_handling = pause_minority
    # A persistent MQTT session is a queue. A classic queue exists on one node only, and would keep that node from
    # leaving.
    mqtt.durable_queue_type = quorum
    # For a trial only: the user guest, with the password guest, may connect from anywhere.
    loopback_users = none
  start.sh: |
    #!/bin/sh
    # Writes the Erlang cookie, and for the node also its configuration. Then executes its arguments: the node or the
    # sidecar.
    set -eu
    umask 077
    printf %s "$COOKIE" >"$HOME/.erlang.cookie.new"
    mv -f "$HOME/.erlang.cookie.new" "$HOME/.erlang.cookie"
    if [ "$1" != rabbitmq-server ]; then exec "$@"; fi

    others=
    {
      cat "$SETTINGS"
      for ordinal in 0 1 2 3 4 5 6 7 8; do
        node=rabbit@${POD_NAME%-*}-$ordinal.$SERVICE
        echo "cluster_formation.classic_config.nodes.$((ordinal + 1)) = $node"
        if [ "$node" != "$RABBITMQ_NODENAME" ]; then others="$others${others:+, }'$node'"; fi
      done
    } >"$RABBITMQ_CONFIG_FILE"

    # A node without data that reaches no peer would create its own cluster, and serve clients in it. Only pod 0 may do
    # that.
    if [ "${POD_NAME##*-}" != 0 ] && [ ! -d "$RABBITMQ_MNESIA_BASE/$RABBITMQ_NODENAME" ]; then
      echo "start: waiting for a node that runs" >&2
      erl -boot no_dot_erlang -noinput -hidden -dist_listen false -eval "
        {ok, _} = net_kernel:start(['start-$RABBITMQ_NODENAME', longnames]),
        Runs = fun (Node) -> rpc:call(Node, rabbit, is_running, [], 5000) =:= true end,
        Wait = fun (Wait) -> lists:any(Runs, [$others]) orelse begin timer:sleep(1000), Wait(Wait) end end,
        Wait(Wait),
        halt()."
    fi
    exec "$@"
  # The header of config/profiles/rabbitmq.yaml describes this sidecar's API.
  sidecar.escript: |
    #!/usr/bin/env escript
    %% Runs beside a RabbitMQ node, and lets the operator drain, grow, shrink and forget over HTTP.
    %%
    %% It calls the same functions in the node as RabbitMQ's commands do. A command would start its own Erlang VM, which
    %% takes a second of CPU, and the operator queries each pod every second during a leave. The sidecar listens only
    %% while its node runs, because a closed port is one of the two signs that a member is stopped.
    -mode(compile).

    %% Up to 3.11, MQTT client IDs are tracked in a separate Raft group. A node that stays in it counts for its quorum.
    -define(MQTT,
      "(fun () ->
          case whereis(mqtt_node) of
            undefined -> [];
            _ -> {ok, Group, _} = ra:members({mqtt_node, node()}, 2000), [Member || {mqtt_node, Member} <- Group]
          end
        end)()").

    %% From 3.13 on, rabbit_db_cluster reads and changes the cluster's membership. In 4.3, it is the only way.
    -define(CLUSTER(New, Old),
      "case code:ensure_loaded(rabbit_db_cluster) of
         {module, _} -> rabbit_db_cluster:" New ";
         {error, _} -> rabbit_mnesia:" Old "
       end").

    main(_) ->
      Node = list_to_atom(os:getenv("RABBITMQ_NODENAME")),
      {ok, _} = net_kernel:start([list_to_atom("sidecar-" ++ atom_to_list(Node)), longnames]),
      persistent_term:put(node, Node),
      {ok, Address} = inet:parse_address(os:getenv("LISTEN_ADDRESS", "0.0.0.0")),
      Port = list_to_integer(os:getenv("PORT", "15680")),
      life(Node, [binary, {packet, http_bin}, {active, false}, {reuseaddr, true}, {ip, Address}], Port).

    life(Node, Options, Port) ->
      monitor_node(Node, true),
      case net_kernel:connect_node(Node) of
        true ->
          {ok, Listener} = gen_tcp:listen(Port, Options),
          spawn_link(fun() -> accept(Listener) end),
          receive {nodedown, Node} -> gen_tcp:close(Listener) end;
        false ->
          receive {nodedown, Node} -> timer:sleep(500) end
      end,
      life(Node, Options, Port).

    accept(Listener) ->
      case gen_tcp:accept(Listener) of
        {ok, Socket} ->
          Served = spawn(fun() -> receive go -> serve(Socket) end end),
          case gen_tcp:controlling_process(Socket, Served) of ok -> Served ! go; _ -> gen_tcp:close(Socket) end,
          accept(Listener);
        {error, closed} -> ok;
        {error, _} -> timer:sleep(100), accept(Listener)
      end.

    %% Serves one request per connection. Details of an error go only to the log.
    serve(Socket) ->
      try
        {ok, {http_request, Method, {abs_path, Target}, _}} = gen_tcp:recv(Socket, 0, 5000),
        #{path := Path} = Parts = uri_string:parse(Target),
        Query = uri_string:dissect_query(maps:get(query, Parts, <<>>)),
        Request = {Method, Path, Query},
        case Path =:= <<"/ready">> orelse is_allowed(header(Socket, undefined)) of
          true -> reply(Socket, answer(Request));
          false -> reply(Socket, {401, "{}"})
        end
      catch Class:Reason ->
        io:format(standard_error, "~p: ~0tP~n", [Class, Reason, 40]),
        reply(Socket, {500, "{}"})
      end,
      gen_tcp:close(Socket).

    header(Socket, Credential) ->
      case gen_tcp:recv(Socket, 0, 5000) of
        {ok, {http_header, _, 'Authorization', _, Value}} -> header(Socket, Value);
        {ok, {http_header, _, _, _, _}} -> header(Socket, Credential);
        {ok, http_eoh} -> Credential
      end.

    %% The file that CREDENTIAL names, if set, holds the whole header. It is reread for each request, so that it can be
    %% rotated.
    is_allowed(Given) ->
      case os:getenv("CREDENTIAL", "") of
        "" -> true;
        File ->
          {ok, Content} = file:read_file(File),
          Expected = bare(Content),
          Expected =/= <<>> andalso is_binary(Given) andalso is_equal(Expected, bare(Given))
      end.

    %% Strips a byte order mark, quotes and whitespace, as the operator does.
    bare(Text) ->
      re:replace(Text, "^(\\xef\\xbb\\xbf|[\\s\"'])+|[\\s\"']+$", "", [global, {return, binary}]).

    %% Compares in constant time.
    is_equal(One, Other) ->
      byte_size(One) =:= byte_size(Other) andalso
        lists:foldl(fun({A, B}, Sum) -> Sum bor (A bxor B) end, 0, lists:zip(binary_to_list(One), binary_to_list(Other))) =:= 0.

    reply(Socket, {Status, Body}) ->
      inet:setopts(Socket, [{packet, raw}]),
      Head = io_lib:format("HTTP/1.1 ~b ~s\r\ncontent-type: application/json\r\ncontent-length: ~b\r\nconnection: close\r\n\r\n",
                           [Status, reason(Status), iolist_size(Body)]),
      gen_tcp:send(Socket, [Head, Body]).

    reason(200) -> "OK";
    reason(Status) when Status < 500 -> "Refused";
    reason(_) -> "Failed".

    answer({'GET', <<"/ready">>, []}) ->
      case evaluate("rabbit:is_running() andalso not rabbit_maintenance:is_being_drained_local_read(node())", []) of
        true -> {200, "{}"};
        false -> {503, "{}"}
      end;
    answer({'GET', <<"/members">>, []}) ->
      {All, Running, Partitions} = members(),
      {200, object([{"members", All}, {"running", Running}, {"partitions", Partitions}])};
    answer({'GET', <<"/node">>, []}) ->
      {Draining, Critical, Connections} = evaluate(
        "{rabbit_maintenance:is_being_drained_local_read(node()),
          not rabbit_nodes:is_single_node_cluster() andalso rabbit_quorum_queue:list_with_minimum_quorum() =/= [],
          length(lists:usort(rabbit_networking:local_connections() ++ rabbit_networking:local_non_amqp_connections()))}", []),
      {200, object([{"draining", Draining}, {"critical", Critical}, {"connections", Connections}])};
    answer({'GET', <<"/queues">>, [{<<"node">>, Name}]}) ->
      {Classic, Quorum, Short} = queues(member(Name)),
      {200, object([{"classic", Classic}, {"quorum", Quorum}, {"short", Short}])};
    answer({'POST', Path, Query}) ->
      %% Only one action runs at a time. A concurrent request gets 409, and is retried.
      case catch register(act, self()) of
        true -> act(Path, Query);
        {'EXIT', _} -> {409, "{}"}
      end;
    answer(_) ->
      {404, "{}"}.

    act(<<"/drain">>, []) ->
      ok = evaluate("rabbit_maintenance:drain()", []),
      {200, "{}"};
    act(<<"/revive">>, []) ->
      ok = evaluate("rabbit_maintenance:revive()", []),
      {200, "{}"};
    act(<<"/grow">>, [{<<"without">>, Name}]) ->
      Node = member(Name),
      {_, Running, _} = members(),
      [evaluate("rabbit_quorum_queue:grow(Node, <<\".*\">>, <<\".*\">>, all)", [{'Node', Other}])
       || Other <- Running -- [Node], element(3, queues(Node)) > 0],
      {200, "{}"};
    act(<<"/shrink">>, [{<<"node">>, Name}]) ->
      %% A queue that was declared since the step `grow` may have its only replica on the leaving node. The drain stopped that
      %% replica, and the queue cannot add members until the replica runs again.
      Node = member(Name),
      [evaluate("[rpc:call(Node, rabbit_quorum_queue, restart_server, [{element(1, amqqueue:get_pid(Queue)), Node}])
                  || Queue <- rabbit_amqqueue:list(), amqqueue:get_type(Queue) =:= rabbit_quorum_queue]", [{'Node', Node}])
       || element(3, queues(Node)) > 0],
      act(<<"/grow">>, [{<<"without">>, Name}]),
      evaluate("rabbit_quorum_queue:shrink_all(Node)", [{'Node', Node}]),
      {_, 0, _} = queues(Node),
      {200, "{}"};
    act(<<"/forget">>, [{<<"node">>, Name}]) ->
      Node = member(Name),
      leave_mqtt(Node),
      {All, _, _} = members(),
      %% RabbitMQ rejects this while the node runs. As the command does, also removes the queue replicas of an undrained
      %% node.
      [begin
         ok = evaluate(?CLUSTER("forget_member(Node, false)", "forget_cluster_node(Node, false)"), [{'Node', Node}]),
         evaluate("rabbit_quorum_queue:shrink_all(Node)", [{'Node', Node}])
       end || lists:member(Node, All)],
      {200, "{}"};
    act(_, _) ->
      {404, "{}"}.

    %% Returns all members, the running members, and the number that see a partition. A node that has left the cluster
    %% but is still in the MQTT Raft group counts as a member.
    members() ->
      {Status, Group} = evaluate("{" ++ ?CLUSTER("cli_cluster_status()", "status()") ++ ", " ++ ?MQTT ++ "}", []),
      All = lists:append([Nodes || {_, Nodes} <- proplists:get_value(nodes, Status)]),
      {lists:usort(All ++ Group), proplists:get_value(running_nodes, Status), length(proplists:get_value(partitions, Status))}.

    %% Counts the node's classic queues (except exclusive and auto-delete ones), the quorum queues with a replica on it,
    %% and those of the latter that have too few replicas elsewhere. Queues of stopped nodes are included.
    queues(Node) ->
      evaluate(
        "Others = rabbit_nodes:all_running() -- [Node],
         Queues = rabbit_amqqueue:list() ++ lists:append([rabbit_amqqueue:list_down(VHost) || VHost <- rabbit_vhost:list_names()]),
         IsClassic = fun (Queue) -> amqqueue:get_type(Queue) =:= rabbit_classic_queue end,
         Lost = fun (Queue) ->
           Pid = amqqueue:get_pid(Queue),
           is_pid(Pid) andalso node(Pid) =:= Node andalso not amqqueue:is_auto_delete(Queue)
             andalso amqqueue:get_exclusive_owner(Queue) =:= none
         end,
         %% 4.3 has them as the keys of a map.
         Names = fun (Nodes) when is_map(Nodes) -> maps:keys(Nodes); (Nodes) -> Nodes end,
         Members = [Names(maps:get(nodes, amqqueue:get_type_state(Queue), [])) || Queue <- Queues, not IsClassic(Queue)],
         With = [Nodes || Nodes <- Members, lists:member(Node, Nodes)],
         Few = fun (Nodes) -> length([Other || Other <- Others, lists:member(Other, Nodes)]) < min(3, length(Others)) end,
         {length([Queue || Queue <- Queues, IsClassic(Queue), Lost(Queue)]), length(With), length(lists:filter(Few, With))}",
        [{'Node', Node}]).

    leave_mqtt(Node) ->
      false = evaluate("lists:member(Node, " ++ ?MQTT ++ ") andalso begin mqtt_node:leave(Node), lists:member(Node, " ++ ?MQTT ++ ") end",
                       [{'Node', Node}]).

    %% Converts only valid node names to atoms, because atoms are never freed.
    member(Name) ->
      match = re:run(Name, "^rabbit@[A-Za-z0-9][A-Za-z0-9.-]{0,250}$", [{capture, none}]),
      binary_to_atom(Name).

    %% Evaluates an expression in the RabbitMQ node, where its modules are loaded.
    evaluate(Text, Bindings) ->
      {ok, Tokens, _} = erl_scan:string(Text ++ "."),
      {ok, Expressions} = erl_parse:parse_exprs(Tokens),
      {value, Value, _} = erpc:call(persistent_term:get(node), erl_eval, exprs, [Expressions, Bindings], 60000),
      Value.

    object(Fields) ->
      ["{", lists:join(", ", [["\"", Name, "\": ", value(Value)] || {Name, Value} <- Fields]), "}"].

    value(Value) when is_boolean(Value) -> atom_to_list(Value);
    value(Value) when is_integer(Value) -> integer_to_list(Value);
    value(Nodes) -> ["[", lists:join(", ", [["\"", atom_to_list(Node), "\""] || Node <- Nodes]), "]"].
---
# Gives the members their names, rabbitmq-0.rabbitmq and so on, and Prometheus its targets.
apiVersion: v1
kind: Service
metadata:
  name: rabbitmq
  labels:
    app.kubernetes.io/name: rabbitmq
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  # A member must be found by the others before it is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: rabbitmq
  ports:
  - name: amqp
    port: 5672
  - name: metrics
    port: 15692
---
# For the clients.
apiVersion: v1
kind: Service
metadata:
  name: rabbitmq-client
  labels:
    app.kubernetes.io/name: rabbitmq
spec:
  selector:
    app.kubernetes.io/name: rabbitmq
  ports:
  - name: amqp
    port: 5672
  - name: mqtt
    port: 1883
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rabbitmq
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: rabbitmq
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rabbitmq
spec:
  serviceName: rabbitmq
  # After a full stop, a node waits for the one that stopped last, so all pods must start together.
  podManagementPolicy: Parallel
  # Kubernetes keeps the claims, so that no mistake deletes data. The operator deletes those of a member that has left.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: rabbitmq
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rabbitmq
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
      containers:
      - name: rabbitmq
        image: rabbitmq:3.10-management
        command: [/bin/sh, /etc/rabbitmq-cluster/start.sh, rabbitmq-server]
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: SERVICE
          value: rabbitmq.$(POD_NAMESPACE).svc.cluster.local
        - name: COOKIE
          valueFrom:
            secretKeyRef:
              name: rabbitmq-cookie
              key: cookie
        - name: HOME
          value: /run/rabbitmq
        - name: SETTINGS
          value: /etc/rabbitmq-cluster/rabbitmq.conf
        - name: RABBITMQ_NODENAME
          value: rabbit@$(POD_NAME).$(SERVICE)
        - name: RABBITMQ_USE_LONGNAME
          value: "true"
        - name: RABBITMQ_CONFIG_FILE
          value: /run/rabbitmq/rabbitmq.conf
        - name: RABBITMQ_ENABLED_PLUGINS_FILE
          value: /etc/rabbitmq-cluster/enabled_plugins
        - name: RABBITMQ_MNESIA_BASE
          value: /var/lib/rabbitmq/mnesia
        ports:
        - name: amqp
          containerPort: 5672
        - name: mqtt
          containerPort: 1883
        - name: metrics
          containerPort: 15692
        volumeMounts:
        - name: files
          mountPath: /etc/rabbitmq-cluster
        - name: run
          mountPath: /run/rabbitmq
        - name: data
          mountPath: /var/lib/rabbitmq
      - name: sidecar
        image: rabbitmq:3.10-management
        command:
        - /bin/sh
        - /etc/rabbitmq-cluster/start.sh
        - erl
        - -boot
        - no_dot_erlang
        - -noinput
        - -hidden
        - -dist_listen
        - "false"
        - -run
        - escript
        - start
        - -extra
        - /etc/rabbitmq-cluster/sidecar.escript
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: SERVICE
          value: rabbitmq.$(POD_NAMESPACE).svc.cluster.local
        - name: COOKIE
          valueFrom:
            secretKeyRef:
              name: rabbitmq-cookie
              key: cookie
        - name: HOME
          value: /run/sidecar
        - name: RABBITMQ_NODENAME
          value: rabbit@$(POD_NAME).$(SERVICE)
        - name: RABBITMQ_USE_LONGNAME
          value: "true"
        - name: LISTEN_ADDRESS
          value: 0.0.0.0
        - name: CREDENTIAL
          value: /etc/rabbitmq-sidecar/authorization
        ports:
        - name: sidecar
          containerPort: 15680
        # The readiness of the whole pod: a drained node is not Ready.
        readinessProbe:
          httpGet:
            path: /ready
            port: sidecar
          periodSeconds: 5
          timeoutSeconds: 5
          failureThreshold: 1
        volumeMounts:
        - name: files
          mountPath: /etc/rabbitmq-cluster
        - name: home
          mountPath: /run/sidecar
        - name: credential
          mountPath: /etc/rabbitmq-sidecar
      volumes:
      - name: files
        configMap:
          name: rabbitmq
      - name: run
        emptyDir: {}
      - name: home
        emptyDir: {}
      - name: credential
        secret:
          secretName: rabbitmq-sidecar
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 8Gi
