# Before 3.4.25 and 3.5.8, a member with http and https on one port may pass gRPC requests over http to its TLS server, which rejects them.
# This is random at each start and for each address (etcd issue 15495). Only another restart helps.

# Over http, no certificate is a login, and the last stage of `tls enable` has removed the password already.
answers() { can_read --consistency=s --command-timeout=1s || wants_user "$reply"; }
fails_over_http() { # after point_to_member
  rest=$listens all=,$listens
  while [ "$rest" ]; do
    each=${rest%%,*} rest=${rest#*,}
    case $each in http:*) ;; *) continue ;; esac
    case $all in *",https:${each#http:},"*) ;; *) continue ;; esac
    point_to "$each"
    # A slow member may miss the first deadline.
    answers || answers || return 0
  done
  return 1
}
