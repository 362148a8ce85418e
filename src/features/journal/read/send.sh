# Prints segments, each after a line with its name, or only some lines. Arguments: their directory, `bytes`, `marks` or `leases`, then for each
# the start of its name up to its first revision, and the whole name. A run may have replaced the open segment with a longer one of the same node.

cd -- "$1" || exit 1
what=$2; shift 2
while [ $# -gt 0 ]; do
  file=$2
  [ -e "$file" ] || for file in "$1"*-"${2#"$1"*-*-*-*-}"; do :; done
  if [ "$what" = bytes ]; then echo "$file"; cat -- "$file"; else gzip -dc -- "$file" | grep -a "^#${what%s} " || :; fi
  shift 2
done
