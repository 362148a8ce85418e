# Proves that a backup can be restored: starts an etcd with its data that only this script uses, and compares all keys and values with those in
# the file. Arguments: the settings file, the backup (empty: the newest good one of the present cluster on this host). Exits with 65 if the file
# is bad. Any other failure says nothing about the file.

# shellcheck disable=SC1090,SC2154 # The settings file sets the variables that are set nowhere below
set -eu
umask 077
. "$1"
. ./common.sh
. ../info/catalog.sh
. ./space.sh
. ./metrics.sh
. ./throwaway.sh
. ../../journal/job/test.sh
. ../../../observe/disk/read-ahead.sh
renice -n 19 $$ >/dev/null 2>&1 || :
ionice -c 3 -p $$ 2>/dev/null || :

cannot_test() { echo "cannot test: $1" >&2; exit 1; }
bad_file() { echo "test failed: $1" >&2; record "${file%.db}" "failed=$1" || :; exit 65; }
# Decides whether the file or the host has caused the failure in `code` and `answer`.
blame() { # step
  [ -z "$pid" ] || has_ended || cannot_test "$1: $(error_in "$answer")"
  failure="$1: $(error_in "$answer")"
  # A time-out, a program that cannot be run, or one that the kernel has killed.
  case $code in 124 | 126 | 127 | 132 | 137 | 143) cannot_test "$failure (exit code $code)" ;; esac
  # Go reports these errors of the system only as text.
  case $failure in
  *'out of memory'* | *'cannot allocate memory'* | *'no space left'* | *'quota exceeded'* | *'input/output error'* | *'already in use'*) cannot_test "$failure" ;;
  esac
  [ -e "$file" ] || cannot_test "$file was removed meanwhile"
  works_without_file || cannot_test "the test fails also with an empty database: $(error_in "$answer")"
  installed=$(ETCD_UNSUPPORTED_ARCH=arm64 "$etcd" --version | sed -n 's/^etcd Version: \([0-9]*\.[0-9]*\).*/\1/p')
  written=${file_release:-$i_release}
  [ "$(printf '%s\n' "$written" "$installed" | sort -V | tail -n 1)" = "$installed" ] ||
    cannot_test "the file is of etcd $written, and this host has $installed; $failure"
  bad_file "$failure"
}

# Sets `hash` and `compacted`. Older releases refuse the revision up to which they have compacted, so it is only named if leases have expired.
hash_restored() {
  ask endpoint hashkv -w json || blame 'its keys cannot be read'
  restored=$(number revision) compacted=$(number compact_revision)
  # A compaction may have removed the last deletions. Then etcd continues at the compacted revision.
  [ "${compacted:-0}" -le "$revision" ] || revision=$compacted
  [ "$restored" -ge "$revision" ] || bad_file "the restored revision is $restored, and the file has $revision"
  [ "$restored" = "$revision" ] || ask endpoint hashkv --rev="$revision" -w json ||
    cannot_test "keys have expired before they were compared: $(error_in "$answer")"
  hash=$(number hash)
}

# The reference is the hash that the controller has computed from the file, or that the job has read from the member. etcdutl is the last choice:
# it has the command from 3.6 on, writes into the file, and in 3.6 panics if a key has a lease.
compare() {
  hash_restored
  is_compared=''
  if [ "${file_hash:-}" ]; then
    [ "$hash" = "$file_hash" ] || cannot_test 'the file is complete, but this host has restored other keys or values from it'
    is_compared=yes
  fi
  if [ "$i_hash" ] && [ "${i_compacted:-0}" -gt "${compacted:-0}" ]; then
    ask compact --physical "$i_compacted" || cannot_test "the compaction of the member cannot be repeated: $(error_in "$answer")"
    hash_restored
  fi
  if [ "$i_hash" ] && [ "$i_compacted" = "$compacted" ]; then
    [ "$hash" = "$i_hash" ] || bad_file 'the restored keys and values differ from those that the member had'
    is_compared=yes
  fi
  ask get '' --prefix --keys-only --limit=1 --rev="$revision" -w json || blame 'its keys cannot be counted'
  keys=$(number count) seconds=$(($(date +%s) - began))
  stop
  [ -z "$is_compared" ] || return 0
  uncompared='the file can be restored, but its keys were not compared: no hash of them is recorded'
  cp "$file" "$work/copy"
  run "$tool" hashkv "$work/copy" -w json && [ "$(number hash)" ] || cannot_test "$uncompared, and ${tool##*/} hashkv fails: $(error_in "$answer")"
  [ "$(number hash)" = "$hash" ] || cannot_test 'the file is complete, but this host has restored other keys or values from it'
}

file=$2 folder='' work='' pid=''
trap '[ -z "$work" ] || { stop; rm -rf "$work"; }; [ -z "${formed:-}" ] || write_metrics "$folder"' EXIT
trap 'exit 1' HUP INT TERM
# A restore may wait for this test, and a job may hang.
take_turn 60
if [ -z "$file" ]; then
  folder=$(present_folder)
  file=$(newest_good "${folder:-$directory}")
  [ "$file" ] || cannot_test "there is no good backup of the present cluster in $directory"
  file=$folder/$file.db
fi
read_info "${file%.db}"
size=$(stat -c %s "$file")
patience=$(patience_for "$size")
# One copy and two log files. The member keeps as much.
free=$(free_in "${file%/*}") needed=$((2 * size / 1024 + 262144))
[ "$free" -ge "$needed" ] || cannot_test "$((free / 1024)) MiB free beside $file, $((needed / 1024)) MiB needed"
work=$(mktemp -d "${file%/*}/.test.XXXXXX")

read_ahead "$file"
run "$tool" snapshot status "$file" -w json && [ "$(number revision)" ] || blame 'the file cannot be read'
revision=$(number revision)
[ "$revision" != 0 ] || revision=1
began=$(date +%s)
restore "$file" || blame 'it cannot be restored'
start $((800 + patience)) || blame 'etcd does not start with it'
compare
record "${file%.db}" "tested=$(utc now)" all_keys=compared ${i_failed:+failed=}
if [ "${keys:-0}" = 1 ]; then plural=''; else plural=s; fi
echo "tested ${file##*/}: restored in $seconds s, ${keys:-0} key$plural, revision $revision; compared all keys and values${i_v2:+; $v2_remark}"
if [ "$folder" ] && [ "${journal_every:-}" ]; then test_journal "$folder"; fi
