# The functions for starting or restarting a member. One command on the host also waits for the member, which saves round trips. A restart
# is one job of systemd, so that the member starts again even if the connection to the controller is lost in between.
. ./read-member-arguments.sh
. ./start-dependents.sh
. ./begin-job.sh
. ./check-http.sh
. ../../observe/network/reach-peers.sh
. ./member-works.sh
. ./commit-noop-entry.sh
. ./await-member.sh
. ./report.sh
. ./back-up-files.sh
. ./end-stopped-process.sh
. ./roll-back.sh

began=$(date +%s)
