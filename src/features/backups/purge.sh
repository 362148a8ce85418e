# Lists or deletes the backups that the hosts have saved without `backup` in the inventory. Arguments: their directory, the name of the
# cluster, then the cluster IDs whose backups to delete. Without an ID, prints a line `KIND ID NAME` for each backup of this cluster.

# shellcheck disable=SC2154 # catalog.sh sets the variables
directory=$1 cluster=$2; shift 2
. ./info/need-readable.sh
. ./info/catalog.sh

kind_of() { # backup without its ending
  # Another host may delete the same files on a shared disk.
  read_info "$1" || [ ! -e "$1.info" ]
  if [ "${i_cluster:-$cluster}" != "$cluster" ]; then kind=foreign
  elif [ -z "$i_default" ]; then kind=configured
  # A user has renamed a backup whose name does not begin with its time, to keep it.
  elif [ "${1##*/"$i_time"-}" = "$1" ]; then kind=renamed
  else kind=default; fi
}

if [ $# = 0 ]; then
  for info in "$directory"/*/*.info; do
    [ -e "${info%.info}.db" ] || continue
    kind_of "${info%.info}"
    folder=${info%/*} name=${info##*/}
    [ "$kind" = foreign ] || printf '%s\n' "$kind ${folder##*/} ${name%.info}"
  done
  exit 0
fi
for id do
  for info in "$directory/$id"/*.info; do
    kind_of "${info%.info}"
    [ "$kind" != default ] || rm -f -- "${info%.info}.db" "$info"
  done
  # A job that was stopped may have left a part of a backup, or the data of a test.
  rm -rf -- "$directory/$id"/.*.part "$directory/$id"/.test.*
  rmdir -- "$directory/$id" 2>/dev/null || :
done
rmdir -- "$directory" 2>/dev/null || :
