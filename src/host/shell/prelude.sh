# Shell functions that precede every script. File descriptors 3 (data from the controller), 8 and 9 (locks) and names that begin with `ed_`
# are reserved for them.

LC_ALL=C
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin${PATH:+:$PATH}
export LC_ALL PATH
unset CDPATH GREP_OPTIONS
umask 077
cd /
ed_nl='
'
# shellcheck disable=SC2154 # compose.ts sets it
ed_mark() { printf '%s %s\n' "$ed_nonce" "$*"; }
ed_done() { ed_mark 'done'; printf '%s done\n' "$ed_nonce" >&2; }
ed_exit() { ed_done; ed_await_reader; exit 0; }

. ./await-reader.sh
. ./durable.sh
. ./sync-files.sh

# Reports each second by how many of $1 bytes the file or directory $2 has grown. For /proc/PID, it counts what that process has read or
# mapped. It ends when the size falls again, at `end_report`, or with the calling shell. Call it where stdout is not redirected. Small
# amounts are not worth the processes.
report_growth() {
  end_report
  [ "$1" -ge 16777216 ] || return 0
  read -r ed_caller _ </proc/self/stat
  ed_measure "$2"
  (
    exec 2>/dev/null 3<&- 8<&- 9<&-
    ed_first=$ed_bytes ed_grown=0
    while [ "$ed_grown" -lt "$1" ] && sleep 1 >/dev/null && ed_measure "$2" && [ -d "/proc/$ed_caller" ]; do
      # Old files may be removed first.
      [ "$ed_grown" -gt 0 ] || [ "$ed_bytes" -ge "$ed_first" ] || ed_first=$ed_bytes
      ed_before=$ed_grown ed_grown=$((ed_bytes - ed_first))
      [ "$ed_grown" -ge $((ed_before / 2)) ] || ed_grown=$1
      [ "$ed_grown" = "$ed_before" ] || report_done "$ed_grown" "$1"
    done
  ) &
  ed_reporter=$!
}
# Shells report every other signal on stderr.
end_report() { [ -z "${ed_reporter:-}" ] || kill -s PIPE "$ed_reporter" 2>/dev/null || :; ed_reporter=; }
report_done() { ed_mark grown "$1" "$2"; } # bytes, their total
# Starts the deadline of the command again.
report_life() { ed_mark alive; }
ed_measure() {
  case $1 in
  /proc/*/smaps_rollup) ed_bytes=$(($(sed -n 's/^Referenced:\(.*\)kB/\1*1024/p' "$1" 2>/dev/null || :) + 0)) ;;
  /proc/*) ed_bytes=$(($(sed -n 's/^rchar://p; s/^RssFile:\(.*\)kB/+\1*1024/p' "$1/io" "$1/status" 2>/dev/null || :) + 0)) ;;
  *) ed_bytes=$(du -sb -- "$1" 2>/dev/null) || :; ed_bytes=${ed_bytes%%[!0-9]*}; ed_bytes=${ed_bytes:-0} ;;
  esac
}

# Removes temporary files of killed runs: the shell whose ID is in the file's name no longer exists. After a boot, another program may have it.
ed_sweep() {
  for ed_file in "$1"/.*.etcd-deploy.*; do
    ed_pid=${ed_file##*.etcd-deploy.}
    ed_pid=${ed_pid%%.*}
    case $ed_pid in '' | *[!0-9]*) continue ;; esac
    { read -r ed_name <"/proc/$ed_pid/comm"; } 2>/dev/null || ed_name=
    case $ed_name in *sh) ;; *) rm -rf -- "$ed_file" ;; esac
  done
}

# Reads exactly $1 bytes into the file $2, and unpacks them if $1 ends with z. If the disk is full, still reads all bytes, so that the next
# file on stdin begins at the right place.
ed_receive() {
  case $1 in
  *z) head -c "${1%z}" <&3 | { gzip -dc >"$2" || { cat >/dev/null; false; }; } ;;
  # A small file needs only one process, which reads all bytes before it writes
  [1-9] | [1-9]? | [1-9]?? | [1-9]??? | [1-9]????)
    if true >>"$2"; then dd bs="$1" count=1 iflag=fullblock status=none <&3 >"$2"; else head -c "$1" <&3 >/dev/null; false; fi ;;
  *) head -c "$1" <&3 | { cat >"$2" || { cat >/dev/null; false; }; } ;;
  esac
}

# Finds the files of the block $ed_index among those of all blocks, which the controller sends at once. Skips those that were not installed.
ed_find_files() {
  while IFS=' ' read -r ed_next ed_size <&3; do
    [ "$ed_next" != "$ed_index" ] || return 0
    head -c "$ed_size" <&3 >/dev/null
  done
  return 1
}

# SELinux logs a denial if restorecon inherits the descriptor of the lock.
ed_label() { # temporary file, target. Sets the SELinux label, if the host has the tools for it
  [ -e /sys/fs/selinux/enforce ] || return 0
  if command -v matchpathcon >/dev/null 2>&1; then
    chcon -- "$(matchpathcon -n -- "$2")" "$1" 2>/dev/null || :
  elif [ -e "$2" ] && [ "$1" != "$2" ]; then
    ed_unlocked restorecon -- "$2" 2>/dev/null || :
    chcon --reference="$2" -- "$1" 2>/dev/null || :
  else
    # restorecon needs an existing path. The temporary one is below the target's directory, whose rule applies to both.
    ed_unlocked restorecon -- "$1" 2>/dev/null || :
  fi
}

# Runs one command for all listed files, one per line
ed_all() (ed_exec_all "$@")
# shellcheck disable=SC2086 # One path a line
ed_exec_all() { set -f; ed_list=$1; shift; IFS=$ed_nl; exec "$@" $ed_list; }

# Moves all files of one directory with one command, microseconds apart: etcd can read a certificate and its key at any moment, and rejects
# connections if the two do not match.
ed_place() {
  [ -n "$ed_group" ] || return 0
  ed_all "$ed_group" mv -f -t "$ed_dir" -- || return 1
  ed_group=
}

# Lists the temporary files beside the lock. If the next holder of the lock kills this script, it removes these files.
ed_note_temps() {
  [ -z "${ed_lock_dir:-}" ] || printf '%s' "$ed_temps" >"$ed_lock_dir/temps.$$.$ed_index"
}

ed_forget_temps() {
  [ -z "$ed_temps" ] || ed_all "$ed_temps${ed_lock_dir:+$ed_lock_dir/temps.$$.$ed_index}" rm -rf --
  ed_temps=
}

# Creates a directory for temporary files beside the targets, which only root can read. Its name contains the process ID.
ed_begin_in() {
  ed_dir=$1
  ed_sweep "${ed_dir%/}"
  ed_side=$ed_dir.files.etcd-deploy.$$.$ed_index
  ed_temps=$ed_temps$ed_side$ed_nl
  ed_dirs=$ed_dirs$ed_dir$ed_nl
  ed_note_temps
  [ ! -e "$ed_side" ] || rm -rf -- "$ed_side" || return 1
  mkdir -- "$ed_side"
}

ed_check() { # temporary file, its SHA-256 or BLAKE2b, target
  if [ "${#2}" -eq 64 ]; then ed_sum=$(sha256sum <"$1"); else ed_sum=$(b2sum <"$1"); fi
  [ "${ed_sum%% *}" = "$2" ] || { echo "$3: arrived with checksum ${ed_sum%% *}, expected $2" >&2; return 1; }
}

# Arguments: index of the block, then for each file: path owner group mode size (ends with z if compressed) sha256, or sha256/blake2b
ed_install() (
  ed_index=$1
  shift
  unset IFS
  ed_temps='' ed_files='' ed_kinds=$ed_nl ed_dirs=$ed_nl ed_dir=
  trap ed_forget_temps EXIT
  trap 'exit 1' HUP INT TERM PIPE
  ed_left=$(($# / 6))
  while [ "$ed_left" -gt 0 ]; do
    ed_left=$((ed_left - 1))
    case $ed_dirs in *"$ed_nl${1%/*}/$ed_nl"*) ;; *) ed_begin_in "${1%/*}/" || exit 1 ;; esac
    ed_temp=${1%/*}/.files.etcd-deploy.$$.$ed_index/${1##*/}
    : >"$ed_temp" || exit 1
    ed_label "$ed_temp" "$1"
    case $ed_kinds in *"$ed_nl$2:$3 $4$ed_nl"*) ;; *) ed_kinds=$ed_kinds$2:$3\ $4$ed_nl ;; esac
    set -- "$@" "$ed_temp" "$5" "$6" "$1" "$2:$3 $4"
    shift 6
  done
  # Set owner and mode before any content is written, with one command for all files that have the same
  while [ "$ed_kinds" != "$ed_nl" ]; do
    ed_kinds=${ed_kinds#"$ed_nl"} ed_group=
    ed_kind=${ed_kinds%%"$ed_nl"*} ed_kinds=$ed_nl${ed_kinds#*"$ed_nl"} ed_left=$(($# / 5))
    while [ "$ed_left" -gt 0 ]; do
      ed_left=$((ed_left - 1))
      [ "$5" != "$ed_kind" ] || ed_group=$ed_group$1$ed_nl
      set -- "$@" "$1" "$2" "$3" "$4" "$5"
      shift 5
    done
    ed_all "$ed_group" chown -- "${ed_kind% *}" && ed_all "$ed_group" chmod -- "${ed_kind##* }" || exit 1
  done
  ed_find_files || exit 1
  ed_left=$(($# / 5))
  ed_failed='' ed_jobs='' ed_sums=''
  ed_choose_sync
  ed_b2sum=
  ! command -v b2sum >/dev/null || ed_b2sum=+
  while [ "$ed_left" -gt 0 ]; do
    ed_left=$((ed_left - 1))
    ed_receive "$2" "$1" || { ed_failed=1; echo "$4 could not be written" >&2; }
    case $ed_b2sum$3 in +*/*) ed_sum=${3#*/} ;; *) ed_sum=${3%/*} ;; esac
    # A large file is checked and synced while the next one arrives. Small ones share their processes.
    case $2 in
    ???????*)
      if [ -z "$ed_failed" ]; then
        ed_check "$1" "$ed_sum" "$4" & ed_jobs="$ed_jobs $!"
        sync ${ed_sync_data:+-d} -- "$1" & ed_jobs="$ed_jobs $!"
      fi
      ed_sum=large ;;
    *) ed_files=$ed_files$1$ed_nl ed_sum=${3%/*} ;;
    esac
    set -- "$@" "$1" "$ed_sum" "$4"
    shift 5
  done
  [ -z "$ed_failed" ] || exit 1
  # The disk writes while the processor computes the checksums
  if [ -n "$ed_files" ]; then
    ed_exec_all "$ed_files" sync ${ed_sync_data:+-d} -- & ed_jobs="$ed_jobs $!"
    ed_sums=$(ed_exec_all "$ed_files" sha256sum --) || exit 1
  fi
  ed_left=$(($# / 3))
  while [ "$ed_left" -gt 0 ]; do
    ed_left=$((ed_left - 1))
    case $ed_nl$ed_sums$ed_nl in
    *"$ed_nl$2  $1$ed_nl"*) ;;
    # The checksum differs, or sha256sum has escaped the file's name
    *) [ "$2" = large ] || ed_check "$1" "$2" "$3" || exit 1 ;;
    esac
    set -- "$@" "$1" "$3"
    shift 3
  done
  for ed_job in $ed_jobs; do wait "$ed_job" || exit 1; done
  ed_group=
  ed_dir=
  while [ $# -gt 0 ]; do
    if [ "$ed_dir" != "${2%/*}/" ]; then
      ed_place || exit 1
      ed_dir=${2%/*}/
    fi
    ed_group=$ed_group$1$ed_nl
    shift 2
  done
  ed_place || exit 1
  ed_forget_temps
  ed_all "$ed_dirs" sync ${ed_sync_data:+-d} --
)
