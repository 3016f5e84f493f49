#!/bin/sh
# Runs one node of Elasticsearch or OpenSearch in place of its image. Arguments: the start script, and its options.
set -eu
start=$1
shift
config=$VOLUME_RUN/config
rm -rf "$config"
cp -R "$(dirname "$start")/../config" "$config"
# Several nodes share two cores.
sed -i -E '/G1|InitiatingHeap|-Xm[sx]|-Xlog|HeapDump|ErrorFile/d' "$config/jvm.options"
printf '%s\n' '' -Xms256m -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 >>"$config/jvm.options"
export ES_PATH_CONF="$config" OPENSEARCH_PATH_CONF="$config"
export ES_JAVA_HOME="$JAVA_HOME" OPENSEARCH_JAVA_HOME="$JAVA_HOME" TMPDIR="$VOLUME_RUN"

# The seed hosts are read only once, so wait until the first pod has its address.
until cat "$HOSTS/${POD_NAME%-*}-0."* >/dev/null 2>&1; do sleep 0.2; done
# This file stands for the example's optional ConfigMap.
if [ -e "$BOOTSTRAP" ]; then set -- "$@" "-Ecluster.initial_master_nodes=$(cat "$BOOTSTRAP")"; fi
# Both servers refuse to run as root. In a user namespace, the same user has another ID.
exec unshare --user --map-user=1000 --map-group=1000 "$start" "$@" \
  "-Enode.name=$POD_NAME" "-Enetwork.host=$POD_IP" "-Ehttp.port=$PORT_9200" \
  "-Ediscovery.seed_hosts=$(awk 1 "$HOSTS"/* | paste -sd, -)" \
  "-Epath.data=$VOLUME_DATA" "-Epath.logs=$VOLUME_RUN/logs" -Ecluster.routing.allocation.disk.threshold_enabled=false
