# Backs up the files that a restart replaces, and restores them if the member fails to start. The file `list` in the backup directory has a
# line "NAME PATH" for each file, or "- PATH" if the file did not exist.

back_up() { ln -- "$1" "$2" 2>/dev/null || cp -p -- "$1" "$2" || { rm -rf "$previous.new"; exit 1; }; }
back_up_to() { # directory, paths
  directory=$1 number=0; shift
  rm -rf "$directory"; mkdir -p "$directory"
  for path do
    number=$((number + 1))
    if [ -e "$path" ]; then back_up "$path" "$directory/$number"; echo "$number $path"; else echo "- $path"; fi
  done >"$directory/list"
  save_changes
}
backed_up_paths() { sed 's/^[^ ]* //' "$previous/list"; }
restore_from() { # directory
  while read -r name path; do
    if [ "$name" = - ]; then rm -f "$path"; else restored=${path%/*}/.${path##*/}.etcd-deploy.$$.restored; cp -p "$1/$name" "$restored" && ed_label "$restored" "$path" && move_file "$restored" "$path"; fi
  done <"$1/list"
  systemctl daemon-reload
}
. ./forget-previous.sh
