# Finds the keys of the v2 API, which etcd keeps outside its database. Both functions print the top-level keys and directories, one a line.

# Asks the member that ETCDCTL_ENDPOINTS names, which needs no quorum. Fails if it does not serve this API.
served_v2_keys() { # etcdctl
  ETCDCTL_API=2 ETCDCTL_CA_FILE=${ETCDCTL_CACERT:-} ETCDCTL_CERT_FILE=${ETCDCTL_CERT:-} ETCDCTL_KEY_FILE=${ETCDCTL_KEY:-} \
    timeout -k 1 2 "$1" --no-sync ls / 2>/dev/null
}

# Reads the newest snapshot of the log, and then the requests after it. A directory outlives its keys, so only the top level counts.
stored_v2_keys() { # data directory, directory of the log, process ID of the member or 0
  for v2_snap in "$1"/member/snap/*.snap; do :; done
  {
    [ ! -f "$v2_snap" ] || grep -aoE '"Path":"/1/[^"/]+"' "$v2_snap" | sed 's|^"Path":"/1|PUT |'
    # The log can be large, and a running member without this API adds no such requests to it.
    # shellcheck disable=SC3013 # Every sh has -nt
    if [ "$3" = 0 ] || ! [ "$v2_snap" -nt "/proc/$3" ]; then logged_v2_requests "$2"; fi
  } | sed -n 's|^PUT \(/[^"/]*\).*|+\1|p; s|^DELETE \(/[^"/]*\)"$|-\1|p' |
    # The last request for each name decides.
    tac | sort -s -u -t/ -k2 | sed -n 's/^+//p'
}
logged_v2_requests() { # directory of the log
  v2_index=${v2_snap##*-}; v2_index=${v2_index%.snap}
  case $v2_index in *[!0-9a-f]*) v2_index=0 ;; esac
  v2_logs=$1; set --
  # SEQUENCE-INDEX.wal begins with the entry INDEX.
  for v2_log in "$v2_logs"/*-*.wal; do
    [ -f "$v2_log" ] || return 0
    v2_first=${v2_log##*-}
    if [ "$((0x${v2_first%.wal}))" -le "$((0x$v2_index))" ]; then set -- "$v2_log"; else set -- "$@" "$v2_log"; fi
  done
  # Protocol Buffers: field 2 is the method, field 3 the path, and the next field begins with a quotation mark.
  timeout 4 grep -zaohE "$(printf '\022.(PUT|POST|DELETE)\032..?/1/[^"/]+["/]')" "$@" | tr '\0\n' '\n.' |
    sed 's|^..P[A-Z]*...\{0,1\}/1/|PUT /|; s|^..DELETE...\{0,1\}/1/|DELETE /|' | uniq
}
