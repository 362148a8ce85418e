# Defragments a member that keeps its vote meanwhile. Arguments: the new leader (or empty), then those of member-functions.sh.
# shellcheck source-path=SCRIPTDIR/../../steps/scripts

transferee=$1; shift
. ../../steps/scripts/member-functions.sh
. ../../steps/scripts/hand-over.sh

read_unit; restarts_before=$restarts
point_to_member
state defragmenting
"$etcdctl" --command-timeout=24h defrag >&2
await_member "$deadline" '' || { report; exit 1; }
