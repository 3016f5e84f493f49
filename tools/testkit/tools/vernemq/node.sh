#!/bin/sh
# Runs a broker of the VerneMQ release beside this script, with the command line of `vernemq-double`:
#   node FLAGS          runs the broker
#   admin FLAGS WORDS   runs vmq-admin against the broker of that name
set -eu
here=$(dirname "$0")
release=$here/release
action=$1
shift
address=${POD_IP:-127.0.0.1} port=8888 auth=apikey key='' discover=''
while [ $# -gt 0 ]; do
  case $1 in
    --name=*) name=${1#*=} ;;
    --address=*) address=${1#*=} ;;
    --api-port=*) port=${1#*=} ;;
    --data-directory=*) home=${1#*=} ;;
    --hosts=*) export HOSTS="${1#*=}" ;;
    --auth-mode=*) auth=${1#*=} ;;
    --api-key=*) key=${1#*=} ;;
    --discover) discover=yes ;;
    # Ignore the simulator's speed and fault flags.
    --time-scale=* | --knobs=*) ;;
    --*) echo "a real broker has no $1" >&2 && exit 2 ;;
    *) break ;;
  esac
  shift
done

# A tree of links gives each broker its own etc, data and log.
mkdir -p "$home/bin" "$home/etc" "$home/data" "$home/log"
ln -sf "$release"/bin/* "$home/bin/"
ln -sf "$release/lib" "$release/releases" "$release/share" "$release"/erts-* "$home/"
cp -f "$release/etc/vmq.acl" "$home/etc/"
host=${name#*@}
pod=${host%%.*}
# The port at which pod_epmd expects this node.
distribution=$((25672 + ${pod##*-}))
cat >"$home/etc/vernemq.conf" <<END
nodename = $name
distributed_cookie = of-a-test
erlang.distribution.port_range.minimum = $distribution
erlang.distribution.port_range.maximum = $distribution
listener.tcp.default = $address:1883
listener.vmq.clustering = $address:44053
listener.http.default = $address:$port
http_module.vmq_http_mgmt_api.auth.mode = $auth
allow_anonymous = on
log.console = console
END
# A binary release starts only if its own configuration says that the user has accepted the licence.
grep -s '^accept_eula' "$release/etc/vernemq.conf" >>"$home/etc/vernemq.conf" || true
export HOME="$home" NO_EPMD=1
# One scheduler that never spins: there are more nodes than processors.
ERL_FLAGS="+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -pa $here -epmd_module pod_epmd -start_epmd false"
ERL_FLAGS="$ERL_FLAGS -kernel inet_dist_use_interface {$(echo "$address" | tr . ,)}"
export ERL_FLAGS
if [ "$action" = admin ]; then exec "$home/bin/vmq-admin" "$@"; fi

# Join the first other broker and then add the API key, as the VerneMQ image does.
{
  until curl --silent --include --noproxy '*' "http://$address:$port/api/v1/cluster/show" | grep -qE '^HTTP/1.1 (200|401)'; do
    sleep 0.5
  done
  for file in "$HOSTS"/*; do
    if [ -n "$discover" ] && [ "${file##*/}" != "$host" ]; then
      "$home/bin/vmq-admin" cluster join "discovery-node=VerneMQ@${file##*/}" || true
      break
    fi
  done
  if [ -n "$key" ]; then "$home/bin/vmq-admin" api-key add "key=$key" scope=mgmt; fi
} &
"$home/bin/vernemq" console -noshell -noinput &
broker=$!
trap 'kill -TERM "$broker"; wait "$broker" || true; exit 143' TERM
wait "$broker"
