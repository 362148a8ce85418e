# Prints the hash of the keys and values in a member's database, the revision up to which it is compacted, and the number of keys. Arguments: the
# settings file, which has `revision`, `compact_at` and `work`; the database.

# shellcheck disable=SC1090,SC2154 # The settings file sets the variables that are set nowhere below
. ./start-copy.sh

# The hash covers the history, of which members may have compacted different parts. This fails if there is none left.
ask compact "$compact_at" || :
# For the revision of the last compaction, older releases refuse, and newer ones may answer with a cached hash of the history before it.
if ! ask endpoint hashkv --rev="$revision" -w json || [ "$(number compact_revision)" != "$compact_at" ]; then
  ask endpoint hashkv -w json || fail
  [ "$(number revision)" -le "$revision" ] || { echo 'a lease has expired in the copy before its keys were hashed' >&2; exit 1; }
fi
hash=$(number hash) compacted=$(number compact_revision)
ask get '' --prefix --keys-only --limit=1 --rev="$revision" -w json || fail
keys=$(number count)
echo "$hash ${compacted:-0} ${keys:-0}"
