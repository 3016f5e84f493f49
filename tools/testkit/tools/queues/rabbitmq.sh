#!/bin/sh
# Runs a single RabbitMQ node on the pod's address, with its data in $DATA. The argument is the conda prefix.
export PATH="$1/bin:$PATH" HOME="$DATA" ERL_EPMD_ADDRESS=127.0.0.1
export RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_CONFIG_FILE="$DATA/rabbitmq.conf"
export RABBITMQ_MNESIA_BASE="$DATA/mnesia" RABBITMQ_LOG_BASE="$DATA" RABBITMQ_LOGS=-
export RABBITMQ_ENABLED_PLUGINS_FILE="$DATA/plugins"
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+S 1:1 +sbwt none -kernel inet_dist_use_interface {127,0,0,1}"
echo '[rabbitmq_prometheus].' >"$DATA/plugins"
# The statistics are collected five times as often as by default, like all times of the suite.
cat >"$DATA/rabbitmq.conf" <<END
listeners.tcp.1 = $POD_IP:5672
prometheus.tcp.ip = $POD_IP
collect_statistics_interval = 1000
loopback_users = none
END
# Erlang would start the port mapper as a daemon, which would outlive the pod.
epmd &
exec "$1/lib/rabbitmq/sbin/rabbitmq-server"
