# Arguments: the timers, the directories to remove, those to remove if they are empty, then the files.

# shellcheck disable=SC2086 # One unit or directory a word
. ../../../observe/disk/unless-hanging.sh
timers=$1 folders=$2 if_empty=$3 services=''; shift 3
for timer in $timers; do
  # This fails for a timer that an interrupted run has removed already. The job mode keeps it from waiting for a service that does not stop.
  answer=$(systemctl disable --now --no-reload --job-mode=ignore-dependencies "$timer" 2>&1) || ! systemctl is-active --quiet "$timer" || { echo "$answer" >&2; exit 1; }
  rm -rf -- "/run/systemd/system/$timer.d"
  services="$services ${timer%.timer}.service"
done
# A job that has just begun would fail without its files, and stay listed as failed. One that hangs would block its unit for minutes.
if [ "$services" ]; then
  code=0; timeout 3 systemctl stop $services 2>/dev/null || code=$?
  if [ "$code" = 124 ]; then
    for service in $services; do
      [ "$(systemctl show "$service" -p ActiveState)" = ActiveState=deactivating ] || continue
      echo "stalled: $service hangs, and is killed"
      systemctl kill -s KILL "$service" 2>/dev/null || :
    done
    timeout 2 systemctl stop $services 2>/dev/null || :
  fi
  systemctl reset-failed $services 2>/dev/null || :
fi
rm -f -- "$@"
[ -z "$folders" ] || rm -rf -- $folders
[ -z "$if_empty" ] || unless_hanging 5 "${if_empty##* }" '' rmdir -- $if_empty 2>/dev/null || :
systemctl daemon-reload
