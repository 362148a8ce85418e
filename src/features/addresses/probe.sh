# Arguments: chain of iptables, table of nft, label of addresses, data directory, WAL directory or empty.

chain=$1 table=$2 label=$3 data=$4 wal=$5
for tool in iptables ip6tables; do
  command -v "$tool" >/dev/null && "$tool" -w 5 -t nat -S OUTPUT >/dev/null 2>&1 || continue
  echo "tool $tool"
  rules=$("$tool" -w 5 -t nat -S "$chain" 2>/dev/null) || continue
  echo "chain $tool"
  echo "$rules" | sed -n "s/^-A .* -d \([^ ]*\) .*--dport \([0-9]*\) .*--to-destination \([^ ]*\).*/rule $tool \1 \2 \3/p"
done
if command -v nft >/dev/null && nft list tables >/dev/null 2>&1; then
  echo 'tool nft'
  for family in ip ip6; do
    rules=$(nft -n list table "$family" "$table" 2>/dev/null) || continue
    echo 'chain nft'
    echo "$rules" | sed -n 's/.* daddr \([^ ]*\) tcp dport \([0-9]*\) .*dnat .*to \([^ ]*\).*/rule nft \1 \2 \3/p'
  done
fi
. ./find-proxy.sh
if command -v ip >/dev/null && command -v systemd-run >/dev/null && [ -x "$proxy" ]; then
  echo 'tool alias'
  # The file of a boolean has its current and its pending value. A policy without these booleans does not confine the proxy.
  if grep -qsx 1 /sys/fs/selinux/enforce; then
    for boolean in systemd_socket_proxyd_bind_any systemd_socket_proxyd_connect_any; do
      if grep -qs '^0' "/sys/fs/selinux/booleans/$boolean"; then echo "off $boolean"; fi
    done
  fi
  rules=$(systemctl show -p Description "$chain-lead-*.socket" 2>/dev/null | sed -n 's/^Description=alias /rule alias /p') || :
  ours=$(ip -o addr show dev lo label "$label" 2>/dev/null) || :
  [ -z "$rules$ours" ] || { echo 'chain alias'; echo "$rules"; }
fi
for folder in "$data/member" ${wal:+"$wal/member"}; do
  [ -d "$folder" ] || continue
  # du also fails if a file vanishes meanwhile, and still prints the sum.
  size=$(du -sk "$folder") || [ "$size" ]
  echo "size ${size%%[!0-9]*}"
done
