# Runs before a restart script, whose arguments follow. use-member.sh needs them without the first five.

member=$1 peer_url=$2; shift 2
(
shift 5
. ../../observe/use-member.sh
. ../../steps/scripts/update-peer-url.sh

)
