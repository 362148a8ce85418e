# Starts the journal before its time if many revisions wait. So a busy cluster stays below the limit in watch.sh, whatever the interval is.
# Arguments: the settings file of the backups, the unit of the journal without its ending.

# shellcheck disable=SC1090,SC2034,SC2154 # The settings file sets and uses variables
set -eu
. "$1"
. ../../backups/job/common.sh
. ../../backups/info/catalog.sh
. ../../backups/job/members.sh
. ./segments.sh

systemctl is-active --quiet "$2.timer" || exit 0
# Each attempt loads a member, so a run that has failed is repeated only in the first ten seconds of a half minute.
! systemctl is-failed --quiet "$2.service" || [ $(($(date +%s) % 30)) -lt 10 ] || exit 0
newest=$(segments "$(present_folder)" | tail -n 1)
[ "$newest" ] || exit 0
read_name "$newest"
for member in $node=$own $others; do
  call "$member" 2 endpoint status -w json || continue
  [ $(($(number revision) - s_last)) -le 20000 ] || systemctl start "$2.service" || :
  break
done
