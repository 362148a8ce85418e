# Calls etcdctl with short time limits, and judges its answers about logins.

etcdctl_soon() (exec_etcdctl_soon "$@")
# Saves a process where the call is the last command of a subshell.
exec_etcdctl_soon() { exec timeout -k 1 $((5 + login_seconds)) "$etcdctl" --dial-timeout=1s --command-timeout=2s "$@"; }
# Without garbage collection and further threads, etcdctl needs a quarter less CPU time.
expect_small_answers() { export GOGC=off GOMAXPROCS=1; }

# shellcheck disable=SC2030,SC2031 # It is meant for this call alone
with_login() (export LOGIN="$1"; shift; "$@") # never or report (see log-in.sh), then a command

wants_user() { # the output of a call
  case $1 in *'user name is empty'* | *'etcdserver: permission denied'* | *'auth: permission denied'*) return 0 ;; esac
  return 1
}

# etcd checks the user only after the quorum has confirmed the read, so a member shows its health also without a login.
# But if the host has no password, a member that asks for one has locked us out.
can_read() { # sets `reply` to the output of etcdctl
  reply=$(with_login never exec_etcdctl_soon get etcd-deploy/any --keys-only "$@" 2>&1) && return 0
  [ "$etcdctl" = "$as_root" ] && wants_user "$reply"
}

# Only for scripts that change nothing: the controller repeats them once it has lent a password.
report_login() { # the output of a call `with_login report`
  set -- "${1##*"$nl"}"
  case $1 in
  'logged in with '*) _value=${1#logged in with }; echo "#@ login accepted ${_value%% *}" ;;
  *'authentication failed'*) echo '#@ login wrong' ;;
  *) ! wants_user "$1" || echo '#@ login missing' ;;
  esac
}
