# A timer counts from the last run, so after `backup now` all hosts would save at the same time. Argument: the timer.

. ./job/first-run.sh
grep -qs '^# Managed by etcd-deploy' "/etc/systemd/system/$1" && systemctl is-active --quiet "$1" || exit 0
count_from_now "$1"
systemctl daemon-reload
