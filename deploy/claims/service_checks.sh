# shellcheck shell=bash
# shellcheck disable=SC2016  # $JS and $NODE_NAME are for the server
# The manual's statements about the service. claim.service runs this in the virtual machine.
set -Eeuo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/client.sh"
source "$(dirname "${BASH_SOURCE[0]}")/cluster_checks.sh"
grep -qF systemd.unit=claim.service /proc/cmdline || fail "this purges Troupe, and is for the guest of deploy/claims/systemd alone"

export DEBIAN_FRONTEND=noninteractive
config=/etc/troupe/troupe.conf

property() { systemctl show --value --property="$1" troupe; }
journal() { journalctl --quiet --output=cat --unit=troupe "$@"; }
install_package() { apt-get -qq -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold install --reinstall "/opt/claim/$1.deb"; }
is_replaced() { [[ $(property MainPID) != "$1" && $(property SubState) == running ]]; }
has_pinged_after() { (($(property WatchdogTimestampMonotonic) > $1)); }
has_restarted_over() { (($(property NRestarts) > $1)); }
has_messages() { expect "\"messages\": ?$1," request '$JS.API.STREAM.INFO.ORDERS' ''; }

# No wait follows the start: "active" has to mean that the server listens.
check_start() {
  install_package new
  systemctl enable --now troupe
  check_serving
  local pid
  pid=$(property MainPID)
  expect "^$pid$" cat /run/troupe/troupe.pid
  expect "^Uid:\s+$(id -u troupe)\s" cat "/proc/$pid/status"
  expect '^Seccomp:\s+2' cat "/proc/$pid/status"
  expect '^Max open files +800000 ' cat "/proc/$pid/limits"
}

check_reload() {
  local pid
  pid=$(property MainPID)
  sed -i 's/^max_payload:.*/max_payload: 2000/' $config
  systemctl reload troupe
  expect '"max_payload": ?2000,' page /varz
  sed -i 's/^max_payload:.*/max_payload: 3000/' $config
  troupe reload
  expect '"max_payload": ?3000,' page /varz

  eventually prints '^running$' property SubState
  sed -i 's/^max_payload:/max_paylod:/' $config
  if systemctl reload troupe; then fail "systemctl reload hid the refusal of an unknown option"; fi
  eventually prints 'Failed to reload' journal
  if troupe reload; then fail "troupe reload accepted an unknown option"; fi
  expect '"max_payload": ?3000,' page /varz
  eventually prints '^running$' property SubState
  expect "^$pid$" property MainPID
  sed -i 's/^max_paylod:/max_payload:/' $config
  systemctl reload troupe
}

check_broken_configuration() {
  echo 'no_such_option: 1' >>$config
  # Some versions of systemd keep the job open while they retry.
  systemctl restart --no-block troupe
  eventually has_restarted_over 1
  eventually prints no_such_option journal
  sed -i /no_such_option/d $config
  eventually prints '^running$' property SubState
  check_serving
}

check_default_store() {
  echo 'jetstream: enabled' >>$config
  systemctl restart troupe
  expect '"created"' request '$JS.API.STREAM.CREATE.ORDERS' '{"name":"ORDERS","subjects":["orders"]}'
  expect '"seq": ?1\b' request orders first
  systemctl restart troupe
  has_messages 1
  systemctl stop troupe
  rm -r /var/lib/troupe/troupe
  sed -i /^jetstream:/d $config
  systemctl start troupe
}

check_purge() {
  dpkg --purge troupe
  if prints . page /healthz; then fail "the server outlived its package"; fi
  if [[ -e /etc/troupe ]] || getent passwd troupe; then fail "the purge left /etc/troupe or the user"; fi
}

check_upgrade() {
  install_package old
  echo NODE_NAME=kept >/etc/troupe/environment
  printf '%s\n' 'server_name: $NODE_NAME' 'jetstream { store_dir: "/var/lib/troupe" }' >>$config
  systemctl enable --now troupe
  expect '"created"' request '$JS.API.STREAM.CREATE.ORDERS' '{"name":"ORDERS","subjects":["orders"]}'
  expect '"seq": ?1\b' request orders first
  local before
  before=$(property MainPID)

  install_package new
  [[ $(property MainPID) != "$before" ]] || fail "the upgrade did not restart the server"
  cmp "/proc/$(property MainPID)/exe" /usr/bin/troupe
  systemctl is-enabled troupe
  expect '"server_name": ?"kept"' page /varz
  expect "$(printf first | base64)" request '$JS.API.STREAM.MSG.GET.ORDERS' '{"seq":1}'
  expect '"seq": ?2\b' request orders second
}

check_watchdog() {
  local pid timeout
  pid=$(property MainPID) timeout=$(grep -z ^WATCHDOG_USEC= "/proc/$pid/environ" | tr -dc 0-9)
  eventually has_pinged_after $(($(property ActiveEnterTimestampMonotonic) + timeout))
  expect "^$pid$" property MainPID
  kill -STOP "$pid"
  eventually is_replaced "$pid"
  eventually prints 'Watchdog timeout' journal
  has_messages 2
}

check_crash() {
  local pid
  pid=$(property MainPID)
  ((pid > 0))
  expect '"seq": ?3\b' request orders third
  kill -KILL "$pid"
  eventually is_replaced "$pid"
  has_messages 3
}

check_stop() {
  {
    printf 'CONNECT {"verbose":false,"protocol":1}\r\nPING\r\n' >&0
    expect ^PONG read_until ^PONG
    systemctl stop --no-block troupe </dev/null
    expect ^INFO read_until '"ldm":true'
  } <>/dev/tcp/127.0.0.1/4222
  eventually prints '^dead$' property SubState
  expect '^success$' property Result

  systemctl start troupe
  systemctl kill -s TERM troupe
  eventually prints '^dead$' property SubState
  expect '^success$' property Result
  expect '^1$' property ExecMainCode # it exited: systemd also counts a death by TERM as success
}

check_other_store_folder() {
  mv /var/lib/troupe /srv/streams
  sed -i 's|"/var/lib/troupe"|"/srv/streams"|' $config
  mkdir /etc/systemd/system/troupe.service.d
  printf '[Service]\nReadWritePaths=/srv/streams\n' >/etc/systemd/system/troupe.service.d/store.conf
  systemctl daemon-reload
  systemctl start troupe
  expect '"seq": ?4\b' request orders fourth
}

check_notify_reload() {
  if dpkg --compare-versions "$(dpkg-query -W -f '${Version}' systemd)" lt 253; then
    echo "skipped: Type=notify-reload needs systemd 253"
    return
  fi
  printf '[Service]\nType=notify-reload\nExecReload=\n' >/etc/systemd/system/troupe.service.d/reload.conf
  systemctl daemon-reload
  systemctl restart troupe
  sed -i 's/^max_payload:.*/max_payload: 4000/' $config
  systemctl reload troupe
  expect '"max_payload": ?4000,' page /varz
}

trap 'echo "error: line $LINENO: $BASH_COMMAND" >&2' ERR
trap 'journal --unit="troupe-n*" --lines=60' EXIT
dpkg-query -W systemd
for name in start reload broken_configuration default_store purge upgrade watchdog crash stop other_store_folder notify_reload rolling_restart; do
  echo "== $name"
  "check_$name"
done
trap - EXIT
echo "all checks passed"
