# An interrupted restart has left backups of the last working files. Keep them for a rollback, and add only files that they lack.

add_missing_backups() {
  while read -r name path; do
    ! backed_up_paths | grep -qxF -- "$path" || continue
    if [ "$name" != - ]; then
      more=more$(grep -c '' "$previous/list" || :)
      move_file "$previous.new/$name" "$previous/$more"; name=$more
    fi
    echo "$name $path" >>"$previous/list"
  done <"$previous.new/list"
  rm -rf "$previous.new"
}
