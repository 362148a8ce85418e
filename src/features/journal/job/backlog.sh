# Starts the journal before its time if many revisions wait. So a busy cluster stays below the limit in watch.sh, whatever the interval is.
# Arguments: the settings file of the backups, the unit of the journal without its ending.

# shellcheck disable=SC1090,SC2034,SC2154 # The settings file sets and uses variables
set -eu
. "$1"
. ../../backups/job/common.sh
. ../../backups/info/catalog.sh
. ../../backups/job/members.sh
. ./segments.sh

# Only the timer of the journal repeats a failed run, because each attempt loads a member.
systemctl is-active --quiet "$2.timer" && ! systemctl is-failed --quiet "$2.service" || exit 0
newest=$(segments "$(present_folder)" | tail -n 1)
[ "$newest" ] || exit 0
read_name "$newest"
for member in $node=$own $others; do
  call "$member" 2 endpoint status -w json || continue
  [ $(($(number revision) - s_last)) -le 20000 ] || systemctl start "$2.service" || :
  break
done
