# Sets the permissions of directories of a running member, and restores them if it then accepts no new connection.
# Arguments: those of use-member.sh, then those of make-directories.sh.

. ../observe/use-member.sh
. ./scripts/three-tries.sh

before='' position=0
for path do
  position=$((position + 1))
  # Without SELinux, the label is a question mark.
  [ $((position % 4)) != 1 ] || [ ! -e "$path" ] || before="$before$(stat -Lc '%u:%g %a %C %n' -- "$path" 2>/dev/null || :)$nl"
done
restore() {
  while read -r owners mode label path; do
    [ "$path" ] || continue
    chown -- "$owners" "$path"; chmod -- "00$mode" "$path"
    [ "$label" = '?' ] || chcon -- "$label" "$path" || :
  done <<BEFORE
$before
BEFORE
}
. ./make-directories.sh
point_to_member
expect_small_answers
three_tries etcdctl_soon endpoint status || { restore; echo '#@ restored'; printf '%s\n' "$output" >&2; exit 1; }
