# Prints the clock, the cause if the last run has failed, then for each cluster ID the revision of the newest good backup, the time of the last
# complete copy, and the segments, also those of other hosts. Arguments: the directory of the backups, the unit of the journal, the name of this
# node, those of the others.

echo "clock $(($(date +%s%N) / 1000000))"
. ../../backups/info/catalog.sh
if [ "$(systemctl show "$2" -p ActiveState)" = ActiveState=failed ]; then
  cause=$(journalctl -u "$2" -n 8 --no-pager -o cat | sed -n 's/^journal failed: //p' | tail -n 1)
  echo "failed ${cause:-see journalctl -u $2}"
fi
# shellcheck disable=SC2034 # catalog.sh uses it
directory=$1 other_nodes=$4
. ../../backups/info/need-readable.sh
for folder in "$1"/*; do
  [ -d "$folder/journal" ] || continue
  base=$(newest_good "$folder")
  if [ "$base" ]; then read_info "$folder/$base"; echo "backup ${folder##*/} $i_revision"; fi
  # The second path is that of earlier releases.
  for copied in "$folder/journal/.host-$3/all-copied" "$folder/journal/all-copied"; do
    if [ -e "$copied" ]; then echo "copied ${folder##*/} $(stat -c %Y "$copied")"; break; fi
  done
  find "$folder/journal" -ignore_readdir_race -maxdepth 1 -name '*.journal.gz' -printf 'segment %s %f\n' || exit 1
done
