# Functions that take, hold and release the lock of a host. SILENCE is replaced by the longest time in seconds between two keep-alives from
# the controller.

# Ends all processes that have the scripts' lock open, until this process can take it exclusively. All are stopped before the first one is
# killed, because a shell continues with its next command after its child was killed.
ed_end_scripts() { # folder
  exec 9<"$1/scripts.lock"
  ed_tries=10
  ed_parents=
  until flock -n 9; do
    [ "$ed_tries" -gt 0 ] || return 1
    ed_tries=$((ed_tries - 1))
    for ed_signal in STOP STOP KILL; do
      for ed_process in /proc/[0-9]*; do
        # shellcheck disable=SC3013 # dash and bash have it
        [ "$ed_process/fd/9" -ef "$1/scripts.lock" ] || continue
        [ "$ed_process" != "/proc/$$" ] || continue
        [ "$ed_signal" != KILL ] || ed_parents="$ed_parents $(sed -n 's/^PPid:[[:space:]]*//p' "$ed_process/status" 2>/dev/null)"
        kill -s "$ed_signal" "${ed_process##*/}" 2>/dev/null
      done
    done
    flock -w 1 9 && break
  done
  # shellcheck disable=SC2086 # One process a word
  ed_resume $ed_parents
}

# sudo stops itself if its child is stopped. Without SIGCONT it would never continue, and the killed child would remain as a zombie.
ed_resume() { # processes
  [ $# -gt 0 ] || return 0
  for _ in 1 2 3; do
    for ed_process; do
      case $(sed -n 's/^State:[[:space:]]*\(.\).*/\1/p' "/proc/$ed_process/status" 2>/dev/null) in
        T) kill -s CONT "$ed_process" 2>/dev/null ;;
      esac
    done
    sleep 0.1
  done
}

# Removes the temporary files and directories of scripts that were ended during an installation, and lets the member start again.
ed_clear() { # folder
  [ ! -e "$1/stopped-by-a-run" ] || rm -f -- "$1/stopped-by-a-run"
  for ed_note in "$1"/temps.*; do
    [ -f "$ed_note" ] || continue
    while IFS= read -r ed_file; do
      case $ed_file in /*.etcd-deploy.*) rm -rf -- "$ed_file" ;; esac
    done <"$ed_note"
    rm -f -- "$ed_note"
  done
}

# The shell's own message does not tell a full file system from other errors.
ed_cannot_write() { # folder
  ed_at=$1; while [ ! -d "${ed_at:-/}" ]; do ed_at=${ed_at%/*}; done
  case " $(stat -f -c '%f %d' -- "${ed_at:-/}") " in *' 0 '*) ed_mark unwritable full ;; *) ed_mark unwritable ;; esac
  ed_done
  exit 1
}

ed_lock() { # folder, token, holder
  # shellcheck disable=SC2174 # umask is 077
  mkdir -p -m 700 -- "$1" && true >>"$1/controller.lock" && true >>"$1/scripts.lock" || ed_cannot_write "$1"
  exec 8<"$1/controller.lock"
  # Wait briefly: a controller that has just ended may still be releasing the lock
  if ! flock -n 8 && ! flock -w 2 8; then
    { IFS= read -r _ && IFS= read -r ed_process && IFS= read -r ed_holder; } <"$1/holder"
    ed_mark held "$ed_holder"
    ed_done
    exit 0
  fi
  ed_folder=$1
  trap 'ed_free' EXIT
  trap 'exit 1' HUP INT TERM PIPE
  printf '%s\n' "$2" "$$" "$3" >"$1/holder.new" && mv -f "$1/holder.new" "$1/holder" || ed_cannot_write "$1"
  ed_end_scripts "$1" || { ed_mark stuck; ed_done; exit 1; }
  ed_clear "$1"
  # From now on, the next holder may end this process like any script
  flock -s 9
  ed_mark locked
}

. ./log-line.sh

# Appends the next line from the controller to the log and to the system log, and drops the older half of a long log.
ed_log() { # log
  # shellcheck disable=SC2016 # For the inner shell
  ed_line=$(timeout 5 sh -c 'IFS= read -r line && printf %s "$line"') || return 0
  [ -d "${1%/*}" ] || mkdir -p -- "${1%/*}"
  printf '%s\n' "$ed_line" >>"$1"
  to_system_log "$ed_line"
  [ -z "$(sed -n 2000p "$1")" ] || { tail -n 1000 "$1" >"$1.new" && move_file "$1.new" "$1"; } || rm -f "$1.new"
  # A sync of the whole file system could keep the lock for seconds.
  sync_files "$1" "${1%/*}"
}

ed_hold() { # log
  exec 9<&-
  while :; do
    case $(timeout SILENCE head -c 1 <&3 8>&-) in
      .) ;;
      +) (ed_log "$1") <&3 2>/dev/null 8>&- ;;
      *) exit 0 ;;
    esac
  done
}

# Removes the token first: a script that starts now refuses to run, and one that has already read the token has the lock open and is ended.
ed_free() {
  rm -f -- "$ed_folder/holder"
  ed_end_scripts "$ed_folder" && ed_clear "$ed_folder"
  # The next run takes for done what an ended script has left, so that must reach the disks. The lock need not wait for it.
  exec 8<&- 9<&-
  [ -z "$ed_parents" ] || save_changes
}
