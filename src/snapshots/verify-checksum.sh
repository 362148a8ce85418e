# Exits with 65 if a snapshot does not end with the SHA-256 of its other bytes. Argument: the snapshot.

expected=$(tail -c 32 -- "$1" | od -An -v -tx1 | tr -d ' \n')
size=$(stat -Lc %s -- "$1")
# The descriptor 4 leads the progress past the pipe.
exec 4>&1
sum=$({ head -c -32 -- "$1" & reader=$!; report_growth "$size" "/proc/$reader" >&4; wait "$reader" || :; end_report; } | sha256sum)
[ "${sum%% *}" = "$expected" ] || exit 65
