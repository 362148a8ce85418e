# Chooses the member from which the job saves, and compares its data with that of another one. A member is a word `name=URL`.

# shellcheck disable=SC2034,SC2154 # The settings file and job.sh set and use variables
if [ "$ca" ]; then
  export ETCDCTL_CACERT="$ca"
  # If the CA allows no certificate for a loopback address, the CA bundle begins with the address to dial (see use-member.sh).
  dials=''; [ ! -r "$ca" ] || read -r dials <"$ca" || :
  case $dials in '# etcdctl dials '*) own=https://${dials##* }:${own##*:} ;; esac
fi
if [ "$cert" ]; then export ETCDCTL_CERT="$cert" ETCDCTL_KEY="$key"; fi

call() { # member, seconds, arguments of etcdctl
  called=${1#*=} seconds=$2; shift 2
  answer=$(timeout $((seconds + 10)) "$etcdctl" --endpoints="$called" --dial-timeout=3s --command-timeout="${seconds}s" "$@" 2>&1)
}
# The last error that etcdctl has logged, without the layers of gRPC around it.
cause() { # output of etcdctl
  case $1 in *expired*) echo 'a certificate has expired; to renew it: etcd-deploy rotate-certs'; return ;; esac
  logged=$(printf '%s\n' "$1" | sed -n 's/.*"error":"\(.*\)".*/\1/p' | tail -n 1 | sed 's/.*desc = //; s/\\*"//g')
  # With TLS 1.3 a rejected client may lose the connection before it reads the reason.
  case ${cert:+$logged} in *'broken pipe'* | *'reset by peer'*) logged="$logged; if etcd-deploy status shows that a certificate has expired: etcd-deploy rotate-certs" ;; esac
  if [ "$logged" ]; then echo "$logged"; else error_in "$1"; fi
}

# A member that answers a read through the quorum has applied all writes. Sets `current` to its revision.
ask() { # member
  call "$1" 5 get etcd-deploy/any --keys-only && call "$1" 5 endpoint status -w json || return 1
  current=$(number revision) its_cluster=$(/usr/bin/printf '%x' "$(number cluster_id)")
}
leads() { [ "$(number leader)" = "$(number member_id)" ]; }

# The data of a member and its backup must not be lost together. A follower has more time than the leader.
choose() {
  from='' trouble=''
  for member in $others; do
    if ! ask "$member"; then trouble=$trouble$answer; continue; fi
    from=$member
    leads || return 0
  done
  [ -z "$from" ] || return 0
  from=$node=$own
  ask "$from" || fail "no member answers: $(cause "$trouble$answer")"
  [ -z "$others" ] || echo 'no other member answers, so this backup comes from the member on this host' >&2
}

# Sets `its_hash` to the hash of all keys and values at the revision of the backup, and `its_compacted` to the compaction that it depends on.
hash_of() { # member
  ask "$1" || return 1
  # A quiet cluster is compacted up to its present revision. Asked for that one, etcd refuses or answers the hash from before the compaction.
  if ! { [ "$current" = "$revision" ] && call "$1" "$patience" endpoint hashkv -w json && [ "$(number revision)" = "$revision" ]; }; then
    call "$1" "$patience" endpoint hashkv --rev="$revision" -w json || return 1
  fi
  its_hash=$(number hash) its_compacted=$(number compact_revision)
  [ "$its_hash" ]
}

# A member applies no writes while it hashes (etcd-io/etcd#8910), so the leader comes last.
witnesses() {
  last=''
  for member in $others $node=$own; do
    if [ "$member" = "$from" ] || ! ask "$member" || [ "$its_cluster" != "$cluster_id" ]; then continue; fi
    if leads; then last=$member; else echo "$member"; fi
  done
  echo "$last"
}

# Sets `hash` and `compacted`, and one of: `compared` (a member with the same data), `differing` (members with other data), `uncompared` (the
# reason). If two members agree against the source, `better` is one of them.
compare() {
  hash='' compacted='' compared='' differing='' better='' rival='' uncompared=${others:+no other member answers}
  hash_of "$from" || { uncompared="${from%%=*} gave no hash: $(cause "$answer")"; return 0; }
  hash=$its_hash compacted=$its_compacted
  for member in $(witnesses); do
    hash_of "$member" || { uncompared="${member%%=*} gave no hash: $(cause "$answer")"; continue; }
    reached=$current theirs=$its_hash their_compacted=$its_compacted
    if ask "$from" && [ "$current" -lt "$reached" ]; then
      # Equal hashes prove nothing about later revisions, which the source has lost.
      theirs=later
    elif [ "$their_compacted" != "$compacted" ]; then
      if hash_of "$from"; then hash=$its_hash compacted=$its_compacted; fi
      [ "$their_compacted" = "$compacted" ] || { uncompared="${member%%=*} has compacted at another revision"; continue; }
    fi
    uncompared=''
    if [ "$theirs" = "$hash" ]; then compared=${member%%=*}; break; fi
    differing=${differing:+$differing, }${member%%=*}
    if [ "$theirs" = "$rival" ]; then better=$member; break; fi
    rival=$theirs
  done
  [ -z "$differing" ] || uncompared=''
}
