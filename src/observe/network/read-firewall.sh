# Defines `see_firewall`, which prints the host's own firewall in lines that begin with `#@ `. It prints nothing if the rules cannot be read.

see_firewall() {
  if [ "$(systemctl is-active firewalld.service 2>/dev/null)" = active ]; then
    echo '#@ firewalld'
    firewall-cmd --get-active-zones 2>/dev/null | sed 's/^/#@ zones /'
  elif command -v ufw >/dev/null && grep -qs '^ENABLED=yes' /etc/ufw/ufw.conf; then echo '#@ ufw'
  elif command -v nft >/dev/null; then
    ruleset=$(nft list ruleset 2>/dev/null) || return 0
    echo '#@ nft'
    printf '%s\n' "$ruleset" | grep -E '^table|^[[:space:]]*(chain|type)|drop|reject' | head -n 1000 | sed 's/^/#@ rules /'
  elif command -v iptables >/dev/null; then
    ruleset=$(iptables -S 2>/dev/null) || return 0
    if { printf '%s\n' "$ruleset"; ip6tables -S; } 2>/dev/null | grep -qE -- '^-P INPUT DROP|-j (DROP|REJECT)'; then echo '#@ iptables'; else echo '#@ none'; fi
  else echo '#@ none'
  fi
}
