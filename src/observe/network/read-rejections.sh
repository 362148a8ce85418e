# Argument: the name of the service.

journalctl -u "$1" --since=-120s --no-pager -o cat 2>/dev/null | grep -F 'does not match any of DNSNames' | tail -n 20 | cut -c1-1000 || :
