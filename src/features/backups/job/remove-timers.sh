# Arguments: the timers, the directories to remove, those to remove if they are empty, then the files.

timers=$1 folders=$2 if_empty=$3; shift 3
for timer in $timers; do
  # This fails for a timer that an interrupted run has removed already.
  answer=$(systemctl disable --now "$timer" 2>&1) || ! systemctl is-active --quiet "$timer" || { echo "$answer" >&2; exit 1; }
  # A job that has just begun would fail without its files, and stay listed as failed.
  timeout 5 systemctl stop "${timer%.timer}.service" 2>/dev/null || :
  systemctl reset-failed "${timer%.timer}.service" 2>/dev/null || :
  rm -rf -- "/run/systemd/system/$timer.d"
done
rm -f -- "$@"
# shellcheck disable=SC2086
[ -z "$folders" ] || rm -rf -- $folders
# shellcheck disable=SC2086
[ -z "$if_empty" ] || rmdir -- $if_empty 2>/dev/null || :
systemctl daemon-reload
