# A stopping member finishes its requests, and a removed one drops them. Stop and removal are one script, so that no interruption of the
# controller leaves a stopped voter. remove-member.sh runs beside it, takes over if this host does nothing, and reports a failure.
# Arguments: the member's ID; if it leads, its successors; a client URL of each voter of a quorum without it; those of use-member.sh.

member=$1 transferee=$2 others=$3; shift 3
. ../../observe/use-member.sh
. ../../steps/scripts/stop-unit.sh
. ./request-removal.sh

# An interrupted run kills all processes that have the lock open. This one closes it, and so outlives them.
start_unless_removed() {
  exec 9<&- >/dev/null 2>&1
  trap '' HUP
  read -r _ || queue_start
}
(
  set -f
  for url in $others; do point_to "$url"; can_read --consistency=l || exit 0; done
  . ../../steps/scripts/hand-over.sh
  point_to "$url"
  { stop_unit >&2 && request_removal 2 && echo removed; } | start_unless_removed
) || :
