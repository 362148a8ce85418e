# Restarts a member with the staged binaries. The first argument is set for the last member with the old minor version: once it runs the new
# one, the old release refuses to start. Further arguments: those of take-next.sh and restart.sh.

one_way=$1; shift
. ./take-next.sh

replace_files() {
  [ -z "$one_way" ] || { : >"$previous/one-way"; save_changes; }
  install_files
  take_next
}
. ../../steps/scripts/restart.sh
