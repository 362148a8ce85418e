# etcdctl's `snapshot status` of 3.6 and later prints help and exits with 0: only its JSON counts. If the tool fails, the snapshot is
# still sent, because it may be the only copy of the data.

. ../../observe/use-member.sh

etcdutl=$1 state=$2 token=$3 needed=$4 deadline=$5
point_to_member
# The host of a member that another tool has set up has no directory of ours.
[ -d "$state" ] || state=/var/tmp
for left in "$state"/snapshot.*; do
  pid=${left#"$state"/snapshot.}; pid=${pid%%.*}
  case $pid in '' | *[!0-9]*) continue ;; esac
  [ -d "/proc/$pid" ] || rm -rf -- "$left"
done
free=$(df -Pk "$state" | { read -r _; read -r _ _ _ free _; echo "$free"; })
if [ "${free:-$needed}" -lt "$needed" ]; then echo "$((free / 1024)) MiB free for $state, $((needed / 1024)) MiB needed" >&2; exit 3; fi
folder=$state/snapshot.$$.$token
trap 'rm -rf -- "$folder"' EXIT
trap 'exit 1' HUP INT TERM PIPE
mkdir "$folder"
timeout -k 5 "$deadline" "$etcdctl" snapshot save "$folder/db" >"$folder/log" 2>&1 || { tail -n 20 "$folder/log" >&2; exit 4; }
tool=$etcdctl; [ ! -x "$etcdutl" ] || tool=$etcdutl
if answer=$(timeout -k 5 "$deadline" "$tool" snapshot status "$folder/db" -w json 2>&1); then
  status=$(printf '%s\n' "$answer" | sed -n '/^{.*"totalSize"/p')
else
  status="failed with exit code $?: $(printf '%s\n' "$answer" | sed -n '/^panic\|^fatal error/{p;q;}; $p' | cut -c1-500)"
fi
printf 'snapshot %s %s\n' "$(stat -c %s "$folder/db")" "$status"
cat "$folder/db"
