#!/bin/sh
# Runs the example's two containers, the sidecar and the node, as one process. Both stop when this script does.
ordinal=${POD_NAME##*-}
export RABBITMQ_DIST_PORT=$((25672 + ordinal))
address=$(echo "$POD_IP" | tr . ,)
# RabbitMQ looks up its own port without the epmd module, so pass the port explicitly. Use one scheduler, because there
# are more nodes than processors.
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+S 1:1 -erl_epmd_port $RABBITMQ_DIST_PORT -kernel inet_dist_use_interface {$address}"
export RABBITMQ_CTL_ERL_ARGS="+S 1:1"
cat "$FILES/rabbitmq.conf" - >"$SETTINGS" <<END
listeners.tcp.1 = $POD_IP:5672
mqtt.listeners.tcp.1 = $POD_IP:1883
management.tcp.ip = $POD_IP
prometheus.tcp.ip = $POD_IP
END
mkdir -p "$HOME/sidecar"
HOME=$HOME/sidecar sh "$FILES/start.sh" "$@" "$FILES/sidecar.escript" &
sidecar=$!
sh "$FILES/start.sh" rabbitmq-server &
node=$!
trap 'kill -TERM "$node"' TERM
# The first wait returns on the signal, and the second when the node has exited.
wait "$node"
wait "$node"
status=$?
kill -KILL "$sidecar"
exit "$status"
