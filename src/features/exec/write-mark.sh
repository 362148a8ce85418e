# Records how far a run has come on this host. Arguments: the path of the mark, the ID of the run, the phase.
. ./boot-id.sh
. ./needs-reboot.sh

phase=$3
if [ "$phase" = may-reboot ]; then
  if needs_reboot ''; then phase=must-reboot; else phase=must-start; fi
fi
# After a power cut, the mark must not claim work that the disk has lost. The user's command may have written to any file system.
case $phase in must-reboot | must-start) sync ;; esac
printf '%s %s %s\n' "$2" "$phase" "$boot" | cat >"$1.new"
move_file "$1.new" "$1"
