# Saves a snapshot of another member, verifies it, and removes old ones. Its timer starts it; it opens no port and ends after each run. The
# argument is its settings file. A failure ends the unit with an error, and never changes the cluster.

# shellcheck disable=SC1090,SC2034,SC2154 # The settings file sets and uses variables
set -eu
umask 077
. "$1"
export LC_ALL=C ETCDCTL_API=3
unset HTTP_PROXY http_proxy HTTPS_PROXY https_proxy ALL_PROXY all_proxy NO_PROXY no_proxy
if [ "$ca" ]; then export ETCDCTL_CACERT="$ca"; fi
if [ "$cert" ]; then export ETCDCTL_CERT="$cert" ETCDCTL_KEY="$key"; fi

fail() { echo "backup failed: $1" >&2; exit 1; }
# Only the stream from etcd runs at full speed, because etcd cannot reuse freed pages meanwhile.
quietly() { nice -n 19 ionice -c 3 "$@"; }
number() { printf '%s\n' "$answer" | sed -n "s/.*\"$1\":\([0-9][0-9]*\).*/\1/p" | head -n 1; }

# The last error that etcdctl has logged, without the layers of gRPC around it.
cause() { # output of etcdctl
  case $1 in *expired*) echo 'a certificate has expired; to renew it: etcd-deploy rotate-certs'; return ;; esac
  logged=$(printf '%s\n' "$1" | sed -n 's/.*"error":"\(.*\)".*/\1/p' | tail -n 1 | sed 's/.*desc = //; s/\\*"//g')
  # With TLS 1.3 a rejected client may lose the connection before it reads the reason.
  case ${cert:+$logged} in *'broken pipe'* | *'reset by peer'*) logged="$logged; if etcd-deploy status shows that a certificate has expired: etcd-deploy rotate-certs" ;; esac
  if [ "$logged" ]; then echo "$logged"; else printf '%s\n' "$1" | tail -n 1; fi
}

# A member that answers a read through the quorum is healthy and has all data.
ask() { # client URL
  answer=$(timeout 15 "$etcdctl" --endpoints="$1" --dial-timeout=3s --command-timeout=5s get etcd-deploy/any --keys-only 2>&1) || return 1
  answer=$(timeout 15 "$etcdctl" --endpoints="$1" --dial-timeout=3s --command-timeout=5s endpoint status -w json 2>&1) || return 1
  cluster_id=$(/usr/bin/printf '%x' "$(number cluster_id)") size=$(number dbSize)
  [ "$(number leader)" != "$(number member_id)" ]
}
# The data of a member and its backup must not be lost together. A follower has more time than the leader.
choose() {
  from='' trouble=''
  for url in $others; do
    if ask "$url"; then from=$url; return 0; fi
    case $answer in *'"member_id"'*) leader_url=$url ;; *) trouble=$trouble$answer ;; esac
  done
  if [ "${leader_url:-}" ]; then from=$leader_url; else from=$own; fi
  ask "$from" || :
  case $answer in *'"member_id"'*) ;; *) fail "no member answers: $(cause "$trouble$answer")" ;; esac
  if [ "$from" = "$own" ] && [ "$others" ]; then echo 'no other member answers, so this backup comes from the member on this host' >&2; fi
}

verify() { # file
  size=$(stat -c %s "$1")
  [ "$size" -gt 32 ] && [ $((size % 512)) -eq 32 ] || fail "the snapshot is incomplete: $size bytes"
  sum=$(quietly head -c -32 "$1" | quietly sha256sum); sum=${sum%% *}
  [ "$sum" = "$(tail -c 32 "$1" | od -An -v -tx1 | tr -d ' \n')" ] || fail 'the snapshot does not match its checksum'
  tool=$etcdctl; [ ! -x "$etcdutl" ] || tool=$etcdutl
  answer=$(quietly "$tool" snapshot status "$1" -w json 2>&1) || fail "the snapshot cannot be read: $answer"
  revision=$(number revision) keys=$(number totalKey)
  [ "$revision" ] || fail "the snapshot cannot be read: $answer"
}

# Keeps the last ones, and the newest of each day and week. Called only after a new backup was verified. That one always stays, also if its name
# is older than others because the clock was wrong.
remove_old() { # directory of one cluster, new backup
  count=0 days=0 weeks=0 day='' week=''
  # The last tested one stays too: it is known to work, and only its description records the test.
  tested=$(cd "$1" && grep -Hs '^tested=' -- *.info | sort -t= -k2 | tail -n 1)
  for file in $(cd "$1" && printf '%s\n' *.db | sort -r); do
    count=$((count + 1)) keep=''
    if [ "$count" -le "$keep_last" ] || [ "$file" = "$2" ] || [ "$file" = "${tested%%.info:*}.db" ]; then keep=yes; fi
    this_day=$(day_of "$file")
    if [ "$this_day" != "$day" ]; then
      day=$this_day days=$((days + 1))
      [ "$days" -gt "$keep_daily" ] || keep=yes
      this_week=$(date -u -d "$day" +%G-%V)
      if [ "$this_week" != "$week" ]; then
        week=$this_week weeks=$((weeks + 1))
        [ "$weeks" -gt "$keep_weekly" ] || keep=yes
      fi
    fi
    [ "$keep" ] || { rm -f -- "$1/$file" "$1/${file%.db}.info"; echo "removed $file"; }
  done
}
day_of() { printf '%s\n' "${1%%T*}"; }

# Also copies those that an earlier run could not copy. Begins with the newest, because the first failure ends it.
copy_all() { # directory of one cluster
  for file in $(cd "$1" && printf '%s\n' *.db | sort -r); do
    info=$1/${file%.db}.info name=$cluster-$file file=$1/$file
    if [ ! -e "$info" ] || grep -q '^copied=' "$info"; then continue; fi
    copy_with || fail "copyWith could not copy ${file##*/}; the backups on this host are complete"
    echo "copied=$(date -u +%Y-%m-%dT%H:%M:%SZ)" >>"$info"
  done
}

# Runs that were killed have left these. Another cluster may use the same directory, and a test takes less than a day.
remove_incomplete() { # directory of one cluster
  rm -f "$1"/.*.part
  for info in "$1"/*.info; do [ -e "${info%.info}.db" ] || rm -f "$info"; done
  find "$directory" -mindepth 2 -maxdepth 2 \( -name '.*.part' -o -name '.test.*' \) -mmin +1500 -exec rm -rf {} +
}

. ./backup-metrics.sh

choose
folder=$directory/$cluster_id
mkdir -p "$folder"
remove_incomplete "$folder"
free=$(df -Pk "$folder" | { read -r _; read -r _ _ _ free _; echo "$free"; })
needed=$((size / 1024 + 65536))
[ "$free" -ge "$needed" ] || fail "$((free / 1024)) MiB free for $directory, $((needed / 1024)) MiB needed"
time=$(date -u +%Y-%m-%dT%H-%M-%SZ) new=$time-$node
part=$folder/.$new.part
trap 'rm -f "$part"; write_metrics "$folder"' EXIT
trap 'exit 1' HUP INT TERM
answer=$("$etcdctl" --endpoints="$from" snapshot save "$part" 2>&1) || fail "etcdctl snapshot save: $(printf '%s\n' "$answer" | tail -n 3)"
verify "$part"
chmod 600 "$part"
quietly sync "$part"
# The hash of all keys and values, with which a test compares the restored ones. From 3.6 on, etcdutl computes it from the file. Before, only the
# member can, and after a compaction in between it would be another one. Such an etcdutl also counts old revisions as keys.
answer=''
if ! "$tool" hashkv --help >/dev/null 2>&1; then
  keys=''
  if answer=$("$etcdctl" --endpoints="$from" --command-timeout=60s get '' --prefix --keys-only --limit=1 --rev="$revision" -w json 2>/dev/null); then
    keys=$(number count) keys=${keys:-0}
  fi
  # A quiet cluster is compacted up to its present revision. Asked for that one, etcd refuses or answers the hash from before the compaction.
  at=$revision; [ "$(number revision)" != "$revision" ] || at=0
  answer=$("$etcdctl" --endpoints="$from" --command-timeout=60s endpoint hashkv --rev="$at" -w json 2>/dev/null) || answer=''
  [ "$at" != 0 ] || [ "$(number revision)" = "$revision" ] || answer=''
fi
printf '%s\n' "time=$time" "host=$node" "from=$from" "revision=$revision" "keys=$keys" "size=$size" "sha256=$sum" "hash=$(number hash)" "compacted=$(number compact_revision)" >"$folder/$new.info"
mv "$part" "$folder/$new.db"
sync "$folder"
echo "saved $folder/$new.db: revision $revision, ${keys:-unknown} keys, $size bytes, from $from"
remove_old "$folder" "$new.db"
if [ "$copies" ]; then copy_all "$folder"; fi
