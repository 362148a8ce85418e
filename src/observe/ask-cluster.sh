# Arguments: those of use-member.sh, then client URLs of members whose hosts are unreachable.

. ./use-member.sh

ask() {
  name=$1; shift
  { timeout -s KILL $((3 + login_seconds)) "$etcdctl" --dial-timeout=1s --command-timeout=2s "$@" 2>&1 || :; } | sed "s/^/$name /"
}
point_to_member
ask alarms alarm list -w json &
index=0
for url in "$@"; do
  export ETCDCTL_ENDPOINTS="$url"
  ask "health-$index" endpoint health &
  ask "status-$index" endpoint status -w json &
  index=$((index + 1))
done
wait
