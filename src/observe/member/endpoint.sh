# `point_to_member` and `point_to` export the variables from which etcdctl takes its URL and certificates. If the host
# has the program `as_root`, that becomes `etcdctl`, and LOGIN_ETCDCTL names the real one. They also set:
#   listens         the URLs at which the host reaches its member, each followed by a comma
#   login_seconds   the time to allow for a login

login_seconds=0
# etcdctl rejects a flag whose variable is set, so those of the SSH session are removed.
case $(export -p) in
*ETCDCTL_*) for _key in $(env | sed -n 's/^\(ETCDCTL_[A-Z_]*\)=.*/\1/p'); do unset "$_key"; done ;;
esac
# The SSH session may have a proxy, but members are not behind it.
unset HTTP_PROXY http_proxy HTTPS_PROXY https_proxy ALL_PROXY all_proxy NO_PROXY no_proxy
export ETCDCTL_API=3

# The URL is that of the process which read_unit has found last. The inventory may have a new one already, with which
# the member would seem to be down.
point_to_member() {
  [ "$pid" ] || read_unit
  read_listens
  if [ "$found" ] && [ "$pid" = "${found_pid:-}" ]; then
    admin_ca=$found_ca admin_cert=$found_cert admin_key=$found_key
    point_to "$found_url"
  else
    choose_url
    point_to "$_url"
  fi
}

read_listens() {
  listens=''
  _rest=$(grep -saow 'ETCD_LISTEN_CLIENT_URLS=[[:print:]]*' "/proc/$pid/environ") || return 0
  _rest=${_rest#*=},
  while [ "$_rest" ]; do
    _url=${_rest%%,*} _rest=${_rest#*,}
    case $_url in
    *://0.0.0.0:*) _url=${_url%%:*}://127.0.0.1:${_url##*:} ;;
    *://\[::\]:*) _url="${_url%%:*}://[::1]:${_url##*:}" ;;
    esac
    listens=$listens$_url,
  done
}

choose_url() {
  _rest=$listens _loopback='' _secure='' _plain='' _dials=''
  while [ "$_rest" ]; do
    _url=${_rest%%,*} _rest=${_rest#*,}
    case $_url in
    # The last one wins: if one port serves http and https, https shows whether the member is healthy.
    *://127.* | *://\[::1\]:*) _loopback=$_url ;;
    https:*) _secure=${_secure:-$_url} ;;
    *) _plain=${_plain:-$_url} ;;
    esac
  done
  # Loopback may have no listener, or one without TLS.
  case $_loopback in
  https:*) _url=$_loopback ;;
  *) _url=${_secure:-${_loopback:-${_plain:-$wanted_url}}} ;;
  esac
  # If the certificate lacks that address, the CA bundle begins with the one to dial (see local-dial.ts).
  { read -r _dials <"$admin_ca"; } 2>/dev/null || :
  case $_dials$_url in
  '# etcdctl dials only '*https:*) _url=https://${_dials##* }:${_url##*:} ;;
  '# etcdctl dials '*https:*) _url=${_secure:-https://${_dials##* }:${_url##*:}} ;;
  esac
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
