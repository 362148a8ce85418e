# Saves a snapshot of another member, verifies it, and removes old ones. Its timer starts it; it opens no port and ends after each run. The
# argument is its settings file. A failure ends the unit with an error, and never changes the cluster.

# shellcheck disable=SC1090,SC2034,SC2154 # The settings file sets and uses variables
set -eu
umask 077
. "$1"
. ./common.sh
. ../info/catalog.sh
. ./space.sh
. ./retention.sh
. ./members.sh
. ./copy.sh
. ./metrics.sh
. ../../../observe/probe/v2-keys.sh

fail() { printf 'backup failed: %s\n' "$1" >&2; exit 1; }
# Only the stream from etcd runs at full speed, because etcd cannot reuse freed pages meanwhile.
quietly() { nice -n 19 ionice -c 3 "$@"; }

verify() { # file
  size=$(stat -c %s "$1")
  [ "$size" -gt 32 ] && [ $((size % 512)) -eq 32 ] || fail "the snapshot is incomplete: $size bytes"
  sum=$(quietly head -c -32 "$1" | quietly sha256sum); sum=${sum%% *}
  [ "$sum" = "$(tail -c 32 "$1" | od -An -v -tx1 | tr -d ' \n')" ] || fail 'the snapshot does not match its checksum'
  answer=$(quietly "$tool" snapshot status "$1" -w json 2>&1) || fail "the snapshot cannot be read: $(error_in "$answer")"
  revision=$(number revision)
  [ "$revision" ] || fail "the snapshot cannot be read: $(error_in "$answer")"
}

# Sets `suspect` to the reason why the data may be damaged, `differs` to the members with other data than the rest, and `verdict` to the result of all comparisons in words.
judge() {
  compare
  alarm='' suspect=''
  if ! call "$from" 10 alarm list; then alarm=unknown; else case $answer in *CORRUPT*) alarm=CORRUPT ;; esac; fi
  if [ "$compared" ]; then
    differs=${differing:-$differs}
    [ -z "$differing" ] || echo "the data of $differing differs from that of $source and $compared; to check it: etcd-deploy status --deep" >&2
  elif [ "$differing" ]; then suspect="the data of $source differs from that of $differing" differs=$source
  elif [ "$alarm" = CORRUPT ]; then suspect='it was saved during the alarm CORRUPT, and no second member confirms its data'
  fi
  verdict=${compared:+; same data as $compared}${uncompared:+; not compared: $uncompared}${suspect:+; suspect: $suspect}
}

save() {
  ask "$from" || fail "no member answers: $(cause "$answer")"
  source=${from%%=*} cluster_id=$its_cluster before=$current kib=$(($(number dbSize) / 1024))
  release=$(printf '%s\n' "$answer" | sed -n 's/.*"version":"\([0-9]*\.[0-9]*\).*/\1/p')
  [ "$kib" -ge "$(database_size)" ] || kib=$(database_size)
  [ "$folder" = "$directory/$cluster_id" ] || { folder=$directory/$cluster_id; tidy; }
  mkdir -p "$folder"
  make_room "$folder" "$kib"
  leave_fifth "$kib"
  [ ! -e "$folder/$(date -u +%Y-%m-%dT%H-%M-%SZ)-$node.db" ] || sleep 1
  read_clock
  time=$(date -u +%Y-%m-%dT%H-%M-%SZ) new=$time-$node
  part=$folder/.$new.part
  answer=$("$etcdctl" --endpoints="${from#*=}" snapshot save "$part" 2>&1) || fail "etcdctl snapshot save: $(error_in "$answer")"
  verify "$part"
  # A compaction may have removed the last deletions. Then the file shows a lower revision than the member has.
  [ "$revision" -ge "$before" ] || revision=$before
  chmod 600 "$part"
  ed_choose_sync
  quietly sync ${ed_sync_data:+-d} -- "$part"
  patience=$(patience_for "$size") keys=''
  if call "$from" "$patience" get '' --prefix --keys-only --limit=1 --rev="$revision" -w json; then keys=$(number count) keys=${keys:-0}
  else echo "the keys could not be counted: $(cause "$answer")" >&2; fi
  judge
  v2=''
  # A member that does not serve this API fails here, and has no clients that use it.
  case $release in 3.[345]) [ -z "$(export ETCDCTL_ENDPOINTS="${from#*=}"; served_v2_keys "$etcdctl")" ] || v2=yes ;; esac
  . ../info/describe.sh
  sync_files "$folder/$new.info"
  mv "$part" "$folder/$new.db"
  sync_files "$folder"
  if [ "$keys" = 1 ]; then plural=''; else plural=s; fi
  echo "saved $folder/$new.db: revision $revision, ${keys:-unknown} key$plural, $size bytes, from ${from#*=}$verdict${v2:+; $v2_remark}"
  remove_old "$folder"
  sync_files "$folder"
  protect_member "$kib"
  leave_fifth 0
}

# After a boot, the member may still load its data or lack a quorum, and the next run is a whole interval later. Only a run of the timer waits.
await_member() {
  [ "${service_name:-}" ] || return 0
  for _ in $(seq 120); do
    case $(for each in -backup.timer .service; do systemctl show "$service_name$each" -p SubState 2>/dev/null || :; done) in
    SubState=running?SubState=start*) sleep 5 ;;
    *) return 0 ;;
    esac
  done
}

tidy() { if [ -d "$folder" ]; then remove_incomplete "$folder"; remove_old "$folder"; fi; }
finish() {
  [ -z "$part" ] || rm -f "$part"
  [ -z "$copying" ] || record "$copying" "copy_failed=$(utc now)" || :
  write_metrics "$folder"
}

folder='' part='' copying='' restore='' differs=''
# start-job.sh leaves this file for the first backup of a restored cluster.
if [ -f "${HOME:-}/restore" ]; then read -r restore <"$HOME/restore" || :; rm -f "$HOME/restore"; fi
trap finish EXIT
trap 'exit 1' HUP INT TERM
await_member
folder=$(present_folder)
take_turn 1800
# First of all, because a full disk may be the reason why no member answers.
tidy
protect_member "$(database_size)"
choose
save
found=$suspect
if [ "$better" ]; then from=$better; save; fi
exec 7<&-
if [ "$copies" ]; then copy_all "$folder"; fi
[ -z "$found" ] || fail "a backup is marked as suspect: $found; to find the damaged member: etcd-deploy status --deep"
