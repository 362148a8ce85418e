# Saves a snapshot, and prints a header and the data. With the text of expire.sh in `expire`, the snapshot stays on the host instead, where the
# controller reads it while etcd still writes. etcdctl's `snapshot status` of 3.6 and later prints help and exits with 0: only its JSON counts.
# If the tool fails, the snapshot is still sent, because it may be the only copy of the data.

. ../observe/use-member.sh

etcdutl=$1 state=$2 token=$3 needed=$4 deadline=$5 expected=$6 expire=$7
point_to_member
# The host of a member that another tool has set up has no directory of ours.
[ -d "$state" ] || state=/var/tmp
for left in "$state"/snapshot.*; do
  pid=${left#"$state"/snapshot.}; pid=${pid%%.*}
  case $pid in
  # A download touches its directory far more often. Several of these must not fill the disk.
  kept) [ $(($(date +%s) - $(stat -c %Y -- "$left" || date +%s))) -lt 300 ] || rm -rf -- "$left" ;;
  '' | *[!0-9]*) ;;
  *) [ -d "/proc/$pid" ] || rm -rf -- "$left" ;;
  esac
done
free=$(df -Pk "$state" | { read -r _; read -r _ _ _ free _; echo "$free"; })
if [ "${free:-$needed}" -lt "$needed" ]; then echo "$((free / 1024)) MiB free for $state, $((needed / 1024)) MiB needed" >&2; exit 3; fi
folder=$state/snapshot.$$.$token
[ -z "$expire" ] || folder=$state/snapshot.kept.$token
trap 'rm -rf -- "$folder"' EXIT
trap 'exit 1' HUP INT TERM PIPE
mkdir "$folder"
if [ "$expire" ]; then
  printf '%s' "$expire" >"$folder/expire"
  # That process does not survive a reboot.
  at_boot=/etc/tmpfiles.d/etcd-deploy-${folder##*/}.conf
  { printf 'R! %s\n' "$folder" "$at_boot" >"$at_boot"; } 2>/dev/null || :
  systemd-run --quiet --description='Removes an unused snapshot of etcd-deploy' /bin/sh "$folder/expire" >/dev/null 2>&1 || :
  # etcdctl writes into this file and then renames it. The link keeps its name.
  : >"$folder/db.part"
  ln -- "$folder/db.part" "$folder/data" 2>/dev/null || :
  echo "folder $folder"
  report_growth "$expected" "$folder/data"
fi
timeout -k 5 "$deadline" "$etcdctl" snapshot save "$folder/db" >"$folder/log" 2>&1 || { tail -n 20 "$folder/log" >&2; exit 4; }
size=$(stat -c %s "$folder/db")
# shellcheck disable=SC3013 # dash and bash have it
[ "$folder/db" -ef "$folder/data" ] || mv -f -- "$folder/db" "$folder/data"
[ -z "$expire" ] || echo "size $size"
tool=$etcdctl; [ ! -x "$etcdutl" ] || tool=$etcdutl
if answer=$(timeout -k 5 "$deadline" "$tool" snapshot status "$folder/data" -w json 2>&1); then
  status=$(printf '%s\n' "$answer" | sed -n '/^{.*"totalSize"/p')
else
  status="failed with exit code $?: $(printf '%s\n' "$answer" | sed -n '/^panic\|^fatal error/{p;q;}; $p' | cut -c1-500)"
fi
if [ "$expire" ]; then
  printf 'snapshot %s %s\n' "$size" "$status" | tee "$folder/header"
  trap - EXIT
else
  printf 'snapshot %s %s\n' "$size" "$status"
  cat "$folder/data"
fi
