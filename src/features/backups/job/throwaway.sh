# An etcd that only the test uses. Its files are in `work`.

# shellcheck disable=SC2034,SC2154 # The settings file and test.sh set and use variables
. ../../../desired/free-port.sh
# A single member never dials this address.
peer=http://127.0.0.1:28400
scheme=http; [ -z "$cert" ] || scheme=https

# Sets `answer` and `code`.
run() { code=0; answer=$("$@" 2>&1) || code=$?; return "$code"; }
# The certificates of the member protect the data, which no other user of the host may read. The name in them does not matter on this host.
ask() {
  run timeout $((patience + 20)) "$etcdctl" --endpoints="$url" ${cert:+--insecure-skip-tls-verify --cert="$cert" --key="$key"} \
    --command-timeout="${patience}s" "$@"
}
restore() { # file
  run "$tool" snapshot restore "$1" --data-dir "$work/data" --name test --initial-cluster "test=$peer" --initial-advertise-peer-urls "$peer"
}
# Before 3.5, etcd needs the variable on arm64. The quota is no obstacle here.
start() { # seconds
  port=$(free_port)
  url=$scheme://127.0.0.1:$port peer_listener=http://127.0.0.1:$(free_port "$port")
  ETCD_UNSUPPORTED_ARCH=arm64 "$etcd" --name test --data-dir "$work/data" --listen-peer-urls "$peer_listener" --initial-advertise-peer-urls "$peer" \
    --initial-cluster "test=$peer" --listen-client-urls "$url" --advertise-client-urls "$url" --quota-backend-bytes=-1 \
    ${cert:+--cert-file="$server_cert" --key-file="$server_key" --client-cert-auth --trusted-ca-file="$client_ca"} >"$work/log" 2>&1 7<&- &
  pid=$! deadline=$(($(date +%s) + $1))
  until is_ready; do
    has_ended && return 1
    [ "$(date +%s)" -lt "$deadline" ] || { code=124 answer="no answer within $1 s: $(error_in "$answer")"; return 1; }
    sleep 0.2
  done
}
is_ready() { allowed=$patience patience=3; ask get etcd-deploy/any --keys-only || :; patience=$allowed; [ "$code" = 0 ]; }
has_ended() {
  ! kill -0 "$pid" 2>/dev/null || return 1
  code=0; wait "$pid" || code=$?
  pid='' answer=$(tail -n 2000 "$work/log")
}
stop() {
  if [ "$pid" ]; then kill -KILL "$pid" 2>/dev/null || :; wait "$pid" 2>/dev/null || :; fi
  pid=''
  rm -rf "$work/data"
}

# Repeats all steps of the test with an empty database. If that fails too, the cause is the host.
works_without_file() {
  stop
  start 60 && ask snapshot save "$work/empty.db" && stop && run "$tool" snapshot status "$work/empty.db" && restore "$work/empty.db" &&
    start 60 && ask endpoint hashkv
}
