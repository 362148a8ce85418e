# Ends the script: with 0 if `directory` does not exist, and with an error if it cannot be read, where a pattern would find nothing.

# shellcheck disable=SC2154 # The scripts that source this set `directory`
. ../../../observe/disk/existing-part.sh

# shellcheck disable=SC2013 # fstab escapes spaces
for mount in $(sed -n 's/^[[:space:]]*[^#[:space:]][^[:space:]]*[[:space:]]\{1,\}\(\/[^[:space:]]*[^/[:space:]]\).*/\1/p' /etc/fstab 2>/dev/null); do
  case $directory/ in "$mount"/*) ;; *) continue ;; esac
  mountpoint -q "$mount" || [ "$(ls -A -- "$directory/" 2>/dev/null)" ] || { echo "$mount is in /etc/fstab, but not mounted" >&2; exit 1; }
done
# `[ -e ]` is also false for a broken link, an I/O error or a missing permission, so the entries of the nearest parent decide.
parent=$(existing_part "$directory")
if [ "$parent" != "$directory" ]; then
  entries=$(ls -A -- "$parent/") || exit 1
  below=${directory#"${parent%/}"/}
  printf '%s\n' "$entries" | grep -qxF -- "${below%%/*}" || exit 0
fi
ls -- "$directory/" >/dev/null || exit 1
for each in "$directory"/*/ "$directory"/*/journal/; do [ ! -d "$each" ] || ls -- "$each" >/dev/null || exit 1; done
