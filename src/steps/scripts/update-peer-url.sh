# Sets the peer URL of `$member` to `$peer_url`, with the functions of use-member.sh. Tries twice, because an election may be in progress.

point_to_member
update() { timeout -k 1 10 "$etcdctl" member update "$member" --peer-urls="$peer_url" >/dev/null; }
update || { sleep 2; update; }
