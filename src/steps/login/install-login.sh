# Arguments: the directory; then, if the password is replaced, its file and the name under which it is kept.

[ -d "$1" ] || mkdir -m 700 -- "$1"
[ $# = 1 ] || [ ! -f "$2" ] || ln -f -- "$2" "$3"
install_files
