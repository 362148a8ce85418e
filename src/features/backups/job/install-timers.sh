# Arguments: the timers, the names of the secrets, then the directories to create, the last of which is for the secrets.
# The link that enables a timer is created last. If a run is killed before, the next one sees that it is missing, and starts the timers.

timers=$1 secrets=$2; shift 2
for timer in $timers; do rm -f -- "/etc/systemd/system/timers.target.wants/$timer"; done
# shellcheck disable=SC2174 # Parents may be readable
for folder do mkdir -p -m 700 -- "$folder"; done
for file in "$folder"/*; do
  case " $secrets " in *" ${file##*/} "*) ;; *) rm -f -- "$file" ;; esac
done
install_files

# The timers count from the boot, which is long ago, so all hosts would run at once. Until the next boot, a drop-in counts from now instead.
# systemd begins OnActiveSec again at each daemon-reload (systemd/systemd#16186), so that only serves to read systemd's clock.
setting() { sed -n "s/^$2=\([0-9]*\)s$/\1/p" "/etc/systemd/system/$1"; }
seconds_of() { microseconds=$(systemctl show "$@"); echo $((${microseconds#*=} / 1000000)); }
first_run() ( # timer, key, seconds to add
  umask 022
  mkdir -p "/run/systemd/system/$1.d"
  printf '%s\n' '[Timer]' 'OnStartupSec=' "$2=$(($(setting "$1" OnStartupSec) + $3))s" "OnUnitActiveSec=$(setting "$1" OnUnitActiveSec)s" \
    >"/run/systemd/system/$1.d/first-run.conf"
)
for timer in $timers; do first_run "$timer" OnActiveSec 0; done
systemctl daemon-reload
# shellcheck disable=SC2086 # One timer a word
systemctl restart $timers
since_boot=$(($(seconds_of "$timer" -p ActiveEnterTimestampMonotonic) - $(seconds_of -p UserspaceTimestampMonotonic)))
for timer in $timers; do first_run "$timer" OnStartupSec "$since_boot"; done
# This also reloads the drop-ins.
# shellcheck disable=SC2086
systemctl enable --quiet $timers
