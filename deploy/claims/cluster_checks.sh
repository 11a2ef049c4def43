# shellcheck shell=bash
# Three nodes under the packaged unit, each in a network namespace with an address of its own. service_checks.sh sources this.

network=10.78.0

# make_node N: the unit's copy differs in its network, its folders and the file that it finds as its configuration.
make_node() {
  local name=n$1
  ip netns add "$name"
  ip link add "to-$name" type veth peer name eth0 netns "$name"
  ip link set "to-$name" master nodes up
  ip -n "$name" address add "$network.$1/24" dev eth0
  ip -n "$name" link set eth0 up
  ip -n "$name" link set lo up
  cat >"/etc/troupe/$name.conf" <<END
server_name: $name
listen: 0.0.0.0:4222
jetstream: enabled
lame_duck_grace_period: "1s"
cluster { name: claim, listen: 0.0.0.0:6222, routes: [$(printf "nats://$network.%s:6222 " 1 2 3 | sed 's/ /, /g')] }
END
  cp /usr/lib/systemd/system/troupe.service "/etc/systemd/system/troupe-$name.service"
  mkdir "/etc/systemd/system/troupe-$name.service.d"
  cat >"/etc/systemd/system/troupe-$name.service.d/node.conf" <<END
[Service]
NetworkNamespacePath=/run/netns/$name
BindReadOnlyPaths=/etc/troupe/$name.conf:/etc/troupe/troupe.conf
StateDirectory=
StateDirectory=troupe-$name
RuntimeDirectory=
RuntimeDirectory=troupe-$name
END
}

# nats_at N ARG...
nats_at() { HOME=/run nats --server "$network.$1:4222" --timeout 20s "${@:2}"; }

# tells_all N: the node's INFO names each node by its own address, and nothing else.
tells_all() {
  local urls
  urls=$(read_until ^INFO <"/dev/tcp/$network.$1/4222" | grep -o '"connect_urls":[^]]*' | grep -oE '[0-9.]+:4222' | sort | xargs)
  printed=$urls
  [[ $urls == "$network.1:4222 $network.2:4222 $network.3:4222" ]]
}

# is_heard N TEXT: the subscriber gets what is published at that node.
is_heard() { nats_at "$1" pub --quiet news "$2" && grep -qx "$2" /run/heard; }

has_replicas() { prints 'current' nats_at "$1" stream info ROLL && (($(grep -c 'Replica: .* current' <<<"$printed") == 2)); }

# The subscriber knows only n1, and has to move while each node in turn is down.
check_rolling_restart() {
  local n other subscriber
  ip link add nodes type bridge
  ip address add "$network.254/24" dev nodes
  ip link set nodes up
  for n in 1 2 3; do make_node $n; done
  systemctl daemon-reload
  systemctl start troupe-n{1,2,3}
  for n in 1 2 3; do eventually tells_all $n; done
  eventually prints 'was created' nats_at 1 stream add ROLL --subjects roll --replicas 3 --defaults

  HOME=/run nats --server "$network.1:4222" sub --raw news >/run/heard 2>&1 &
  subscriber=$!
  eventually is_heard 2 before
  for n in 1 2 3; do
    other=$((n % 3 + 1))
    systemctl stop "troupe-n$n"
    eventually is_heard $other "without-n$n"
    eventually prints 'Stored in' nats_at $other pub --jetstream -H "Nats-Msg-Id:$n" roll $n
    systemctl start "troupe-n$n"
    eventually tells_all $other
    eventually has_replicas $n
  done
  kill $subscriber
  expect ' Messages: 3$' nats_at 1 stream state ROLL
}
