# Arguments: the chain for iptables, the table for nft, the label for addresses on the loopback device.

chain=$1 table=$2 label=$3
. ./remove-rules.sh

remove_rules
