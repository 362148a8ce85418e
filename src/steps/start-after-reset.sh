# Starts the member if an interrupted reset-root-password.sh has left it stopped. Arguments: the directory of that
# script, then those of member-functions.sh.

folder=$1; shift
[ -e "$folder.stopped" ] || exit 0
. ./scripts/member-functions.sh

rm -rf -- "$folder"
restarts_before=0
begin_job start
await_member "$deadline" '' || { report; exit 1; }
rm -f -- "$folder.stopped"
start_dependents
