# Removes all redirects of this cluster, of any tool. Uses `$chain`, `$table` and `$label`.

remove_rules() {
  old=$(systemctl show -p Description "$chain-lead-*.socket" 2>/dev/null | sed -n 's/^Description=alias \([^ ]*:[^ ]*\) .*/\1\/128/p') || :
  for tool in iptables ip6tables; do
    command -v "$tool" >/dev/null && "$tool" -w 5 -t nat -S "$chain" >/dev/null 2>&1 || continue
    while "$tool" -w 5 -t nat -D OUTPUT -j "$chain" 2>/dev/null; do :; done
    "$tool" -w 5 -t nat -F "$chain"
    "$tool" -w 5 -t nat -X "$chain"
  done
  if command -v nft >/dev/null; then
    for family in ip ip6; do
      if nft list table "$family" "$table" >/dev/null 2>&1; then nft delete table "$family" "$table"; fi
    done
  fi
  leads=$(systemctl list-units --all --plain --no-legend "$chain-lead-*" 2>/dev/null | cut -d ' ' -f 1) || :
  # shellcheck disable=SC2086 # One unit a word
  [ -z "$leads" ] || systemctl stop $leads
  command -v ip >/dev/null || return 0
  # IPv6 addresses have no labels: `$old` lists them from the proxy units.
  for address in $(ip -o addr show dev lo label "$label" 2>/dev/null | sed -n 's/.* inet \([^ ]*\) .*/\1/p') $old; do
    ip addr del "$address" dev lo 2>/dev/null || :
  done
}
