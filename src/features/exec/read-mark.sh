# Prints how far a run has come on this host, or nothing. Arguments: the path of the mark, the ID of the run.
. ./boot-id.sh

if [ "$(systemctl is-system-running 2>/dev/null)" = stopping ]; then echo shutting-down; exit 0; fi
[ -e "$1" ] || exit 0
read -r id phase marked_in <"$1"
[ "$id" = "$2" ] || exit 0
if [ "$phase" = must-reboot ] && [ "$marked_in" != "$boot" ]; then phase=must-start; fi
echo "$phase"
