# Arguments: the files of the timer, its service and its secrets. The timer goes last, so that a rerun still finds it.

systemctl disable --now "${1##*/}" 2>&1
systemctl stop "${2##*/}" 2>/dev/null || :
systemctl reset-failed "${2##*/}" 2>/dev/null || :
rm -f -- "$3" "$2" "$1"
rmdir "${3%/*}" 2>/dev/null || :
systemctl daemon-reload
