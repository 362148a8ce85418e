# Replaces all redirects of this cluster. Arguments: those of remove-all-rules.sh, then for each redirect: tool, old address and port, new
# address and port.

chain=$1 table=$2 label=$3; shift 3
. ./remove-rules.sh

remove_rules
bracketed() { case $1 in *:*) printf '[%s]' "$1" ;; *) printf %s "$1" ;; esac; }
while [ $# -ge 5 ]; do
  case $1 in
  alias)
    number=$((${number:-0} + 1))
    . ./find-proxy.sh
    case $2 in
    *:*) ip addr add "$2/128" dev lo nodad 2>/dev/null || : ;;
    *) ip addr add "$2/32" dev lo label "$label" 2>/dev/null || : ;;
    esac
    systemd-run -q --unit="$chain-lead-$number" --description="alias $2 $3 $4 $5" \
      --socket-property=ListenStream="$(bracketed "$2"):$3" "$proxy" "$(bracketed "$4"):$5" ;;
  nft)
    # A single table of the family inet can redirect only since Linux 5.2.
    case $2 in *:*) family=ip6 ;; *) family=ip ;; esac
    nft add table "$family" "$table"
    nft add chain "$family" "$table" output '{ type nat hook output priority -100 ; }'
    nft add rule "$family" "$table" output "$family" daddr "$2" tcp dport "$3" dnat to "$(bracketed "$4"):$5" ;;
  *)
    "$1" -w 5 -t nat -N "$chain" 2>/dev/null || :
    "$1" -w 5 -t nat -A "$chain" -d "$2" -p tcp --dport "$3" -j DNAT --to-destination "$(bracketed "$4"):$5"
    "$1" -w 5 -t nat -C OUTPUT -j "$chain" 2>/dev/null || "$1" -w 5 -t nat -A OUTPUT -j "$chain" ;;
  esac
  shift 5
done
