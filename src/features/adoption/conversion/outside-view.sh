# Functions that record a member as its clients see it, and compare the converted member with that record. They observe the kernel and real
# requests, not settings. outside-view.ts writes the file `checks`, and words the differences.

checks_of() { sed -n "s/^$1 //p" "$adopted/checks" 2>/dev/null || :; }
is_accepted() { grep -qsx "accept $1" "$adopted/checks"; }
# Prints "ADDRESS:PORT INODE" for each listening socket of the host, in the kernel's notation.
listeners() { cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | sed -nE 's/^ *[0-9]+: ([0-9A-F:]+) [0-9A-F:]+ 0A( +[^ ]+){5} +([0-9]+).*/\1 \3/p'; }
ports_of() { # process
  # shellcheck disable=SC2012 # What the links point to
  inodes=" $(ls -l "/proc/$1/fd" 2>/dev/null | sed -n 's/.* -> socket:\[\([0-9]*\)\]$/\1/p' | tr '\n' ' ')"
  listeners | while read -r socket inode; do case $inodes in *" $inode "*) echo "${socket#*:}" ;; esac; done
}
# Prints how the member answers a client: a rejected one gets no answer in time.
answer_to() { # seconds, URL, CA, certificate, key; "-" stands for none
  limit=$1 url=$2 ca=$3 cert=$4 key=$5
  set -- --endpoints="$url" --dial-timeout="${limit}s" --command-timeout="${limit}s"
  case $url$ca in https:*-) set -- "$@" --insecure-transport=false --insecure-skip-tls-verify ;; https:*) set -- "$@" --cacert="$ca" ;; esac
  [ "$cert" = - ] || set -- "$@" --cert="$cert" --key="$key"
  if answer=$(env -i ETCDCTL_API=3 timeout -k 1 $((limit + 5)) "$own_etcdctl" "$@" get etcd-deploy/any --keys-only --consistency=s 2>&1 </dev/null); then
    echo admitted
  else
    case $answer in *'etcdserver: permission denied'*) echo forbidden ;; *'user name is empty'*) echo anonymous ;; *) echo rejected ;; esac
  fi
}
tab=$(printf '\t')

record_outside_view() { # process
  ports_of "$1" >"$adopted/ports"
  listeners | sed 's/ .*//' | sort -u >"$adopted/sockets.new"
  checks_of client | {
    while IFS=$tab read -r url ca cert key; do
      {
        # A busy host must not make an admitted client look rejected.
        was=$(answer_to 1 "$url" "$ca" "$cert" "$key")
        [ "$was" != rejected ] || was=$(answer_to 3 "$url" "$ca" "$cert" "$key")
        printf '%s\t%s\t%s\t%s\t%s\n' "$was" "$url" "$ca" "$cert" "$key"
      } &
    done
    wait
  } >"$adopted/clients.new"
  move_file "$adopted/clients.new" "$adopted/clients"
  move_file "$adopted/sockets.new" "$adopted/sockets"
}
changed_sockets() { # process
  [ -e "$adopted/sockets" ] || return 0
  ports=$({ checks_of port; cat "$adopted/ports"; ports_of "$1"; } | sort -u | while read -r port; do
    is_accepted "port $port" || printf '%s|' "$port"
  done)
  [ "$ports" ] || return 0
  listeners | sed 's/ .*//' | sort -u | comm -3 "$adopted/sockets" - | { grep -E ":(${ports%|})\$" || :; } |
    sed "s/^$tab/opened /; t; s/^/closed /"
}
changed_clients() {
  [ -e "$adopted/clients" ] && ! is_accepted clients || return 0
  while IFS=$tab read -r was url ca cert key; do
    {
      is=$(answer_to 2 "$url" "$ca" "$cert" "$key")
      [ "$is" = "$was" ] || is=$(answer_to 5 "$url" "$ca" "$cert" "$key")
      [ "$is" = "$was" ] || echo "client $was $is $url $cert"
    } &
  done <"$adopted/clients"
  wait
}
