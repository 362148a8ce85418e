# Arguments: deadline in seconds, directory of previous files, client URLs of the other members, those of use-member.sh, then those of the
# calling script.

# shellcheck disable=SC2034 # Scripts that source this use them
deadline=$1 previous=$2 others=$3; shift 3
. ../../observe/use-member.sh

last=
state() { [ "$1" = "$last" ] || printf 'state %s\n' "$1"; last=$1; }
read_seconds() { read -r seconds _ </proc/uptime; seconds=${seconds%.*}; }
