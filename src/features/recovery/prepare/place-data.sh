# Moves the result of build-data.sh to `member`, the write-ahead log first. Data of an interrupted run is renamed.
# Arguments: the data directory, the directory of the log or empty, the directory with the new data, and its owner.
# shellcheck disable=SC2030,SC2031 # rename-data.sh runs in a subshell, so that its variables are gone

data=$1 wal=$2 built=$3
chown -R "$4" "$built"
(
. ../../../steps/rename-data.sh
)
if [ -n "$wal" ]; then
  rm -rf -- "$wal/member.restoring"
  cp -a -- "$built/wal" "$wal/member.restoring"
  rm -rf -- "$built/wal"
  move_file "$wal/member.restoring" "$wal/member"
fi
move_file "$built" "$data/member"
