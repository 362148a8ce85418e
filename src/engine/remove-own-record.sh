# Arguments: the operation record, and a text that only the record of this operation contains.

if grep -qF -- "$2" "$1" 2>/dev/null; then rm -f -- "$1"; fi
