# Points etcdctl to the member of its own host. The URL comes from the running process, because the inventory may have a new one already,
# and a wrong URL would make the member look down. Removes `memberAccess` (etcdctl-shell.ts) from the arguments. etcdctl gets its settings
# as variables. Those of the SSH session are removed first, because etcdctl rejects duplicates. If the host keeps the password of root, or
# was lent it (lending-hosts.ts), `etcdctl` becomes the program that logs in with it, and LOGIN_ETCDCTL names the real one.

as_root=${ed_loan:-/etc/$1-login}/etcdctl-as-root login_seconds=0
unit=$1.service etcdctl=$2 admin_ca=$3 admin_cert=$4 admin_key=$5 wanted_url=${6%%
*} found=${6#"${6%%
*}"}; shift 6
pid=
case $(export -p) in *ETCDCTL_*) for name in $(env | sed -n 's/^\(ETCDCTL_[A-Z_]*\)=.*/\1/p'); do unset "$name"; done ;; esac
# The SSH session may have a proxy, but members are not behind it.
unset HTTP_PROXY http_proxy HTTPS_PROXY https_proxy ALL_PROXY all_proxy NO_PROXY no_proxy
export ETCDCTL_API=3
# One process reads all values, because this runs repeatedly while a member starts, on busy hosts.
# shellcheck disable=SC2034 # Scripts that source this use them
read_unit() {
  active='' sub='' job='' pid=0 restarts=''
  while IFS='=' read -r name value; do
    case $name in
    ActiveState) active=$value ;; SubState) sub=$value ;; Job) job=$value ;; MainPID) pid=$value ;; NRestarts) restarts=$value ;;
    esac
  done <<UNIT
$(systemctl show "$unit" -p ActiveState -p SubState -p Job -p MainPID -p NRestarts 2>/dev/null)
UNIT
  [ -n "$restarts" ] || count_processes
  [ -z "$found" ] || [ "$pid" != 0 ] || read_found
}
# Until `adopt` converts it, a member runs as another tool has set it up. The lines after the URL tell how to reach it.
# shellcheck disable=SC2034 # As above
read_found() {
  { read -r _; read -r found_pid; read -r found_etcdctl; read -r found_url; read -r found_ca; read -r found_cert; read -r found_key; } <<FOUND
$found
FOUND
  # A process that has ended has no arguments. Its other files may be closed even to root.
  grep -qsa . "/proc/$found_pid/cmdline" || return 0
  active=active sub=running pid=$found_pid etcdctl=$found_etcdctl
}
# systemd 219 has no NRestarts. The first process after a job is no restart.
count_processes() {
  case $pid in 0 | "${last_pid:-}") ;; *) last_pid=$pid counted=$((${counted:--1} + 1)) ;; esac
  restarts=${counted:-0}
}
# The URLs at which the host reaches its member, each followed by a comma.
read_listens() {
  listens=$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/environ" |
    sed -n '/^ETCD_LISTEN_CLIENT_URLS=/{s/^[^=]*=//; s/$/,/; s,//0\.0\.0\.0:,//127.0.0.1:,g; s,//\[::]:,//[::1]:,g; p;}') || :
}
point_to_member() { # uses the process that read_unit has found last
  [ "$pid" ] || read_unit
  if [ "$found" ] && [ "$pid" = "${found_pid:-}" ]; then
    admin_ca=$found_ca admin_cert=$found_cert admin_key=$found_key
    point_to "$found_url"
    return
  fi
  read_listens
  rest=$listens inside='' outside='' plain='' dials=''
  # The last URL wins: if one port serves http and https, https shows whether the member is healthy.
  while [ "$rest" ]; do
    each=${rest%%,*} rest=${rest#*,}
    case $each in *://127.* | *://\[::1\]:*) inside=$each ;; https:*) outside=${outside:-$each} ;; *) plain=${plain:-$each} ;; esac
  done
  # Loopback may have no listener, or one without TLS.
  case $inside in https:*) ETCDCTL_ENDPOINTS=$inside ;; *) ETCDCTL_ENDPOINTS=${outside:-${inside:-${plain:-$wanted_url}}} ;; esac
  # If the certificate lacks that address, the CA bundle begins with the one to dial (see local-dial.ts).
  { read -r dials <"$admin_ca"; } 2>/dev/null || :
  case $dials$ETCDCTL_ENDPOINTS in
  '# etcdctl dials only '*https:*) ETCDCTL_ENDPOINTS=https://${dials##* }:${ETCDCTL_ENDPOINTS##*:} ;;
  '# etcdctl dials '*https:*) ETCDCTL_ENDPOINTS=${outside:-https://${dials##* }:${ETCDCTL_ENDPOINTS##*:}} ;;
  esac
  point_to "$ETCDCTL_ENDPOINTS"
}
point_to() {
  export ETCDCTL_ENDPOINTS="$1"
  unset ETCDCTL_INSECURE_TRANSPORT ETCDCTL_INSECURE_SKIP_TLS_VERIFY
  case $ETCDCTL_ENDPOINTS in
  https:*)
    export ETCDCTL_CACERT="$admin_ca" ETCDCTL_CERT="$admin_cert" ETCDCTL_KEY="$admin_key"
    # The host of a found member may have no CA that verifies it, as with auto-tls.
    [ "$admin_ca" ] || export ETCDCTL_INSECURE_TRANSPORT=false ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true
    # A member that was found may accept clients without a certificate.
    [ "$admin_cert" ] || unset ETCDCTL_CERT ETCDCTL_KEY ;;
  *) unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY ;;
  esac
  [ "$etcdctl" != "$as_root" ] && [ -x "$as_root" ] || return 0
  export LOGIN_ETCDCTL="$etcdctl"
  etcdctl=$as_root login_seconds=4
}
etcdctl_soon() { timeout -k 1 $((5 + login_seconds)) "$etcdctl" --dial-timeout=1s --command-timeout=2s "$@"; }
# shellcheck disable=SC2030,SC2031 # It is meant for this call alone
with_login() (export LOGIN="$1"; shift; "$@") # never or report (see log-in.sh), then a command
wants_user() { case $1 in *'user name is empty'* | *'etcdserver: permission denied'* | *'auth: permission denied'*) ;; *) false ;; esac; }
# etcd checks the user only after the quorum has confirmed the read, so a member shows its health also without a login. But if the host
# has no password, a member that asks for one has locked us out.
can_read() {
  reply=$(with_login never etcdctl_soon get etcd-deploy/any --keys-only "$@" 2>&1) || { [ "$etcdctl" = "$as_root" ] && wants_user "$reply"; }
}
# Only for scripts that change nothing: the controller repeats them once it has lent a password.
report_login() { # the output of a call `with_login report`
  reply=${1##*"
"}
  case $reply in
  'logged in with '*) reply=${reply#logged in with }; echo "#@ login accepted ${reply%% *}" ;;
  *'authentication failed'*) echo '#@ login wrong' ;;
  *) ! wants_user "$reply" || echo '#@ login missing' ;;
  esac
}
