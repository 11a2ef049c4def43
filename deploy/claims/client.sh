# shellcheck shell=bash
# A client of a guest's server, in bash alone: a bare Debian has neither Python nor curl. Sourced in the guest.

fail() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

# prints PATTERN COMMAND...: true if the command succeeds and a line of its output matches.
prints() { printed=$("${@:2}" 2>&1) && grep -qE -- "$1" <<<"$printed"; }

expect() { prints "$@" || fail "${*:2} failed or did not print $1: $printed"; }

# eventually COMMAND...
eventually() {
  local deadline=$((SECONDS + 120))
  printed=
  until "$@"; do
    ((SECONDS < deadline)) || fail "timeout waiting for $*: $printed"
    sleep 0.5
  done
}

# read_until PATTERN: copies lines up to the first that matches.
read_until() {
  local line
  while read -r -t 60 line; do
    printf '%s\n' "$line"
    if [[ $line =~ $1 ]]; then return 0; fi
  done
  return 1
}

page() { { printf 'GET %s HTTP/1.0\r\n\r\n' "$1" >&0 && timeout 60 cat; } <>/dev/tcp/127.0.0.1/8222; }

# request SUBJECT BODY: prints the first line of the answer. The answer to the subject `inbox` is the request.
request() {
  {
    printf 'CONNECT {"verbose":false}\r\nSUB inbox 1\r\nPUB %s inbox %d\r\n%s\r\n' "$1" "${#2}" "$2" >&0 &&
      read_until '^MSG ' >/dev/null && read_until .
  } <>/dev/tcp/127.0.0.1/4222
}

check_serving() {
  expect '^hello' request inbox hello
  expect '^HTTP/1.. 200' page /healthz
}

# check_command COMMAND...: it has to serve clients and the dashboard, and to end with 0 on TERM.
check_command() {
  "$@" &
  local server=$!
  eventually prints '^hello' request inbox hello
  eventually prints '^HTTP/1.. 200' page /healthz
  expect '<title>' page /ui
  kill "$server"
  wait "$server" || fail "$* ended with $?"
}
