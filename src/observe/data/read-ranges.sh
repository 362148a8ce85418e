# Prints parts of a file. Arguments: the file, then the position and the length of each part.

file=$1; shift
position=''
for number; do
  [ "$position" ] || { position=$number; continue; }
  dd if="$file" skip="$position" count="$number" iflag=skip_bytes,count_bytes bs=64K status=none
  position=''
done
