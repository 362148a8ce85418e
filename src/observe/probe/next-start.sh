# Compares the running member with what its next start would get. Takes `$pid`, `$unit`, `$account`, `$groups` and the paths of host.sh.
section next-start
log_dir=${wal:+$wal/member}; log_dir=${log_dir:-$data/member/wal}

# Prints each open file of the database and the log that is not the file at its path, with its present name.
# shellcheck disable=SC2012,SC3013 # What the links point to; dash and bash have -ef
lost_files() {
  while read -r fd name; do
    case $name in '') continue ;; */snap/db) path=$data/member/snap/db ;; *) path=$log_dir/${name##*/} ;; esac
    [ "/proc/$pid/fd/$fd" -ef "$path" ] || printf 'lost %s\n' "$name"
  done <<FILES
$(ls -ln "/proc/$pid/fd" 2>/dev/null | sed -nE 's/.* ([0-9]+) -> (\/.*(\/snap\/db|\.wal|\.wal \(deleted\)))$/\1 \2/p')
FILES
}
# etcd opens an old file of the log for an instant, while it deletes that itself.
if [ "$(lost_files)" ]; then sleep 0.2; lost_files; fi

# What drop-ins require in addition to our unit.
case $unit in *"${nl}DropInPaths=/"*)
  while IFS= read -r line; do
    case $line in
    EnvironmentFile*' (ignore_errors=no)')
      path=${line#*=}; path=${path% *}
      # systemd expands wildcards here.
      case $path in "$config/etcd.env" | *[*?[]*) ;; *) [ -e "$path" ] || printf 'lacks %s\n' "$path" ;; esac ;;
    Requires=*)
      for name in ${line#*=}; do
        # The units of the inventory have a section of their own. A quoted name belongs to a mount with an escape.
        case " $required " in *" $name "*) continue ;; esac
        case $name in *\"* | *.slice | sysinit.target) continue ;; esac
        case $(systemctl show -p LoadState -- "$name") in *=not-found | *=masked) printf 'lacks %s\n' "$name" ;; esac
      done ;;
    esac
  done <<UNIT
$unit
UNIT
esac

while read -r key number _; do
  case $key in Uid:) echo "process-uid $number" ;; Gid:) echo "process-gid $number"; break ;; esac
done 2>/dev/null <"/proc/$pid/status" || :
uid=${account#*:*:} gid=${groups#*"$nl$group":*:}
# After an edit of the inventory, the unit names another account.
case $unit$nl in *"${nl}User=$user$nl"*) ;; *) account='' ;; esac
case $unit$nl in *"${nl}Group=$group$nl"*) ;; *) account='' ;; esac
if [ "$account" ] && [ "$gid" != "$groups" ]; then
  uid=${uid%%:*} gid=${gid%%:*}
  printf '%s\n' "user $user" "group $group" "uid $uid" "gid $gid"

  # Each argument is a need and a path. Prints those that fail, with the directory that blocks the way, if there is one.
  # shellcheck disable=SC2016 # For the inner shell
  try_paths='for each do
    need=${each%%:*} path=${each#*:}
    case $need in
    run) [ -x "$path" ] ;;
    read) [ -r "$path" ] ;;
    write) [ -r "$path" ] && [ -w "$path" ] && { [ ! -d "$path" ] || [ -x "$path" ]; } ;;
    esac && continue
    at=$path; while [ ! -e "$at" ] && [ "${at%/*}" ]; do at=${at%/*}; done
    if [ "$at" != "$path" ] && [ -e "$at" ] && [ ! -x "$at" ]; then echo "denied enter $at"; else echo "denied $need $path"; fi
  done'
  set --
  [ ! -e "$bin/etcd" ] || set -- "run:$bin/etcd"
  for path in $hashed; do
    case $path in "$config"/tls/*) [ ! -e "$path" ] || set -- "$@" "read:$path" ;; esac
  done
  for path in "$data" "$data/member" "$data/member/snap" "$data/member/snap/db" $wal "$log_dir" "$log_dir"/*.wal; do
    # etcd may delete an old file of the log at any time, so only the newest one is tried.
    case $path in *.wal) newest=$path ;; *) [ ! -e "$path" ] || set -- "$@" "write:$path" ;; esac
  done
  [ ! -e "${newest:-}" ] || set -- "$@" "write:$newest"
  as_account() { # groups, then a command
    list=$1; shift
    # runuser writes to the system's log, but Ubuntu 18.04 lacks setpriv.
    if command -v setpriv >/dev/null; then setpriv --reuid "$uid" --regid "$gid" --groups "$list" "$@"; else runuser -u "$user" -g "$group" -- "$@"; fi
  }
  denied=$(as_account "$gid" sh -c "$try_paths" sh "$@" 2>&1) || denied="untried $denied"
  case $denied in denied*)
    # Further groups rarely matter, and looking them up costs processes.
    more=${unit#*"$nl"SupplementaryGroups=}; [ "$more" != "$unit" ] || more=''
    # shellcheck disable=SC2086 # One group a word
    more=$({ id -G "$user" | tr ' ' '\n'; getent group "$group" ${more%%"$nl"*} | cut -d: -f3; } | paste -sd,)
    denied=$(as_account "$more" sh -c "$try_paths" sh "$@" 2>&1) || denied="untried $denied" ;;
  esac
  printf '%s\n' "$denied"
fi
