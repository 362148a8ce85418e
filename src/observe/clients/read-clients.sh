# Prints the handshakes that the member has rejected, our notes about clients, and the connections. Arguments: the service, its log file or
# nothing, the seconds to look back, the file with the notes, a filter for `ss`, and `always` or `if-needed` for the connections.

. ../member-log.sh
# Health checks must not crowd out the clients.
rejected=$(member_log "$1" "$2" "$3" short-unix | grep -aE -m 1000 'rejected connection.*(tls: |x509: |certificate)|^log-unread$' | cut -c1-1500)
[ "$rejected" != log-unread ] || { echo log-unread; rejected=''; }
echo "clock $(date +%s.%N)"
[ -z "$rejected" ] || printf '%s\n' "$rejected" | sed 's/^/log /'
# The member's gateway connects from each address on which the member listens, or has listened.
[ -z "$rejected" ] || ip -o address 2>/dev/null | sed -n 's|.* inet6\{0,1\} \([^ /]*\).*|own \1|p' | head -n 1000
has_lost() { [ -f "$1" ] && grep -q '"address"' "$1" && [ $(($(date +%s) - $(stat -c %Y "$1"))) -lt 86400 ]; }
[ "$6" = always ] || [ -n "$rejected" ] || has_lost "$4" || exit 0
[ ! -f "$4" ] || sed 's/^/notes /' "$4"
if sockets=$(timeout 5 ss -tnipH state established "$5" 2>/dev/null); then
  echo sockets
  printf '%s\n' "$sockets" | head -n 20000 | sed 's/^\([[:space:]]\).*\(bytes_received:[0-9]*\).*/\1\2/; s/^/ss /'
fi
