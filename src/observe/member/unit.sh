# `read_unit` finds the process of the member, and sets:
#   active, sub, job   ActiveState, SubState and Job of the unit
#   pid                0 if no process runs, and empty before the first call
#   restarts           how often systemd has restarted it
#   found_*            the lines of `found`, if our unit does not run

pid=
# One process reads all values, because this runs repeatedly while a member starts, on busy hosts.
# shellcheck disable=SC2034 # Scripts that source this use them
read_unit() {
  active='' sub='' job='' pid=0 restarts=''
  while IFS='=' read -r _key _value; do
    case $_key in
    ActiveState) active=$_value ;;
    SubState) sub=$_value ;;
    Job) job=$_value ;;
    MainPID) pid=$_value ;;
    NRestarts) restarts=$_value ;;
    esac
  done <<UNIT
$(systemctl show "$unit" -p ActiveState -p SubState -p Job -p MainPID -p NRestarts)
UNIT
  [ -n "$restarts" ] || count_processes
  [ -z "$found" ] || [ "$pid" != 0 ] || read_found
}

# Until `adopt` converts it, a member runs as another tool has set it up.
# shellcheck disable=SC2034 # As above
read_found() {
  {
    read -r _; read -r found_pid; read -r found_etcdctl; read -r found_url
    read -r found_ca; read -r found_cert; read -r found_key
  } <<FOUND
$found
FOUND
  # A process that has ended has no arguments. Its other files may be closed even to root.
  grep -qsa . "/proc/$found_pid/cmdline" || return 0
  active=active sub=running pid=$found_pid etcdctl=$found_etcdctl
}

# systemd 219 has no NRestarts. The first process after a job is no restart, so a new job empties `counted`.
count_processes() {
  case $pid in 0 | "${_last_pid:-}") ;; *) _last_pid=$pid counted=$((${counted:--1} + 1)) ;; esac
  restarts=${counted:-0}
}
