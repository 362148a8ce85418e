# The timers count from the boot, which is long ago, so all hosts would run at once. Until the next boot, a drop-in counts from now instead.

seconds_of() { microseconds=$(systemctl show "$@"); echo $((${microseconds#*=} / 1000000)); }
first_run() ( # timer, key, seconds to add
  while IFS='=' read -r key value; do
    case $key in OnStartupSec) first=${value%s} ;; OnUnitActiveSec) every=$value ;; esac
  done <"/etc/systemd/system/$1"
  umask 022
  mkdir -p "/run/systemd/system/$1.d"
  printf '%s\n' '[Timer]' 'OnStartupSec=' "$2=$((first + $3))s" "OnUnitActiveSec=$every" >"/run/systemd/system/$1.d/first-run.conf"
)
seconds_to_start_of() { echo $(($(seconds_of "$1" -p ActiveEnterTimestampMonotonic) - $(seconds_of -p UserspaceTimestampMonotonic))); }

# systemd orders a timer after the stop of its service, which takes minutes if the job hangs.
restart_timers() { systemctl restart --job-mode=ignore-dependencies "$@"; }

# Restarts the timers with a schedule that begins now. It applies after the caller has reloaded systemd.
count_from_now() { # timers
  # systemd begins OnActiveSec again at each daemon-reload (systemd/systemd#16186), so that only serves to read systemd's clock.
  for timer do first_run "$timer" OnActiveSec 0; done
  systemctl daemon-reload
  restart_timers "$@"
  since_boot=$(seconds_to_start_of "$1")
  for timer do first_run "$timer" OnStartupSec "$since_boot"; done
}
