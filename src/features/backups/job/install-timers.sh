# Arguments: the timers, the names of the secrets, the unit of a member that has just formed its cluster or nothing, then the directories
# of the job, of the backups and of the secrets. That of the backups lacks its first slash, because a change syncs the disk of each absolute path.
# The link that enables a timer is created last. If a run is killed before, the next one sees that it is missing, and starts the timers.

# shellcheck disable=SC2086,SC2154 # One timer a word; prelude.sh sets ed_nl
. ./first-run.sh
. ../../../observe/disk/unless-hanging.sh
timers=$1 secrets=$2 new_member=$3; shift 3
wants=/etc/systemd/system/timers.target.wants
for timer in $timers; do [ ! -L "$wants/$timer" ] || rm -f -- "$wants/$timer"; done
for program in df ionice nice od timeout; do
  command -v "$program" >/dev/null || { echo "the backups need the program $program" >&2; exit 1; }
done
make_directory() {
  # shellcheck disable=SC2174 # Parents may be readable
  [ -d "$1" ] || { mkdir -p -m 700 -- "$1"; ed_sync "$1$ed_nl"; }
  [ -w "$1" ] || { echo "$1 is read-only" >&2; exit 1; }
}
unless_hanging 10 "/$2" '' make_directory "/$2"
# shellcheck disable=SC2174
mkdir -p -m 700 -- "$1" "$3"
for file in "$3"/*; do
  case " $secrets " in *" ${file##*/} "*) ;; *) [ ! -e "$file" ] || rm -f -- "$file" ;; esac
done
install_files

# systemd finds new units without a reload, which would slow down the first `up`. The start of the member tells systemd's clock.
if [ "$new_member" ]; then
  since_boot=$(seconds_to_start_of "$new_member") units=''
  for timer in $timers; do first_run "$timer" OnStartupSec "$since_boot"; units="$units /etc/systemd/system/$timer"; done
  # After `systemctl enable --no-reload`, newer releases of systemd report that every unit needs a reload.
  if [ "$since_boot" -ge 0 ] && restart_timers $timers 2>/dev/null && ln -sf -t "$wants" -- $units 2>/dev/null; then exit 0; fi
fi
count_from_now $timers
# This also reloads the drop-ins.
systemctl enable --quiet $timers
