#!/bin/sh
# Runs a single Kafka node on the pod's address, with its data in $DATA. The arguments are java and its class path.
set -e
cat >"$DATA/server.properties" <<END
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@$POD_IP:9093
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://$POD_IP:9092,CONTROLLER://$POD_IP:9093
log.dirs=$DATA/log
auto.create.topics.enable=false
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=600
END
set -- "$1" -Xmx384m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$2"
"$@" kafka.tools.StorageTool format --ignore-formatted --cluster-id testkit-kafka-cluster0 --config "$DATA/server.properties"
exec "$@" kafka.Kafka "$DATA/server.properties"
