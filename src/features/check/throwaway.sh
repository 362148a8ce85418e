# Writes to an empty etcd on the file systems of the member, and prints its metrics before and after. Arguments: the directory for an uploaded
# etcd, the etcd to run, the directory of the log, the data directory, the seconds.

. ../../observe/disk/existing-part.sh
. ../../desired/free-port.sh
programs=$1 etcd=$2 seconds=$5 pid=''
wal=$(existing_part "$3")/.etcd-deploy-check data=$(existing_part "$4")/.etcd-deploy-check
fail() { echo "$1" >&2; exit 1; }

# With fixed names, the next run removes what a power cut has left. So two runs must take turns.
exec 7>/run/etcd-deploy-check.lock
flock -w 120 7 || fail 'another check still runs on this host'
clean_up() {
  if [ "$pid" ]; then kill "$pid" 2>/dev/null || :; wait "$pid" 2>/dev/null || :; fi
  rm -rf -- "$programs" "$wal" "$data"
}
clean_up
trap clean_up EXIT
trap 'exit 1' HUP INT TERM PIPE
mkdir -p -- "$programs" "$wal" "$data"
install_files

port=$(free_port)
peer=http://127.0.0.1:$(free_port "$port")
# It has the priority of a member. `timeout` ends it even if this script is killed.
env -i PATH="$PATH" ETCD_UNSUPPORTED_ARCH=arm64 timeout -k 3 100 nice -n -10 "$etcd" --name check --data-dir "$data/data" --wal-dir "$wal/wal" \
  --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "check=$peer" --quota-backend-bytes 67108864 \
  --listen-client-urls "http://127.0.0.1:$port" --advertise-client-urls "http://127.0.0.1:$port" >"$programs/log" 2>&1 &
pid=$!

# An etcdctl for each write would measure the processor. The pause leads to about 150 writes a second, the load of a small cluster.
timeout 100 bash -s "$port" "$seconds" "$pid" <<'CLIENT' || fail "$(tail -n 3 "$programs/log" | cut -c1-500)"
port=$1 body="{\"key\":\"a2V5\",\"value\":\"$(head -c 1024 /dev/urandom | base64 -w 0)\"}"
send() { exec 4<>"/dev/tcp/127.0.0.1/$port" && printf '%s HTTP/1.0\r\nContent-Length: %s\r\n\r\n%s' "$1" "${#2}" "$2" >&4; }
put() { send 'POST /v3beta/kv/put' "$body" && read -r _ status _ <&4 && [ "$status" = 200 ]; }
metrics() { echo '#@ metrics'; send 'GET /metrics' '' && grep -E '^etcd_(disk|server_has_leader)' <&4; }
until put 2>/dev/null; do kill -0 "$3" 2>/dev/null || exit 1; sleep 0.2; done
metrics || exit 1
SECONDS=0
while [ "$SECONDS" -le "$2" ]; do put; sleep 0.005; done
metrics
CLIENT
