# Defines `see_firewall`, which prints the host's own firewall in lines that begin with `#@ `. It prints nothing if the rules cannot be read.

see_firewall() {
  if command -v firewall-cmd >/dev/null && [ "$(systemctl is-active firewalld.service 2>/dev/null)" = active ]; then
    echo '#@ firewalld'
    firewall-cmd --get-active-zones 2>/dev/null | sed 's/^/#@ zones /'
  elif command -v ufw >/dev/null && grep -qs '^ENABLED=yes' /etc/ufw/ufw.conf; then echo '#@ ufw'
  elif command -v nft >/dev/null; then
    ruleset=$(nft list ruleset 2>/dev/null) || return 0
    echo '#@ nft'
    printf '%s\n' "$ruleset" | grep -E '^table|^[[:space:]]*(chain|type)|drop|reject' | head -n 1000 | sed 's/^/#@ rules /'
  elif command -v iptables >/dev/null; then
    ruleset=$(iptables -S 2>/dev/null) || return 0
    case $ruleset$(ip6tables -S 2>/dev/null) in
    *'-P INPUT DROP'* | *'-j DROP'* | *'-j REJECT'*) echo '#@ iptables' ;;
    *) echo '#@ none' ;;
    esac
  else echo '#@ none'
  fi
}
