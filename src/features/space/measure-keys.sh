# Prints the least number of bytes that the present keys use of the database, and `all` if it has read all keys in time. Reads them in pages,
# as a member holds a whole answer in its memory. Arguments: those of use-member.sh, the revision, the seconds.
. ../../observe/use-member.sh

revision=$1 until=$(($(date +%s) + $2)) page=500
point_to_member
get() { "$etcdctl" --command-timeout=20s get --consistency=s --rev="$revision" "$@" 2>/dev/null; }
from=$(printf '\001') bytes=0
while [ "$(date +%s)" -lt "$until" ]; do
  keys=$(get --keys-only --limit=$((page + 1)) -w json --from-key -- "$from") || break
  next=$(printf '%s\n' "$keys" | grep -o '"key":"[^"]*' | sed -n "$((page + 1))s/.*\"//p")
  if [ -z "$next" ]; then
    echo $((bytes + $(get --limit="$page" -w protobuf --from-key -- "$from" | wc -c))) all
    exit 0
  fi
  # The database needs 33 more bytes for each key than its value in protobuf, and this answer at most 5.
  bytes=$((bytes + $(get --limit="$page" -w protobuf --from-key -- "$from" | wc -c) + 28 * page))
  from=$(printf %s "$next" | base64 -d | tr -d '\0')
  # An argument cannot hold every key.
  [ "$(printf %s "$from" | base64 -w 0)" = "$next" ] || break
done
echo "$bytes"
