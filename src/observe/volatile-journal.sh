# Defines `has_volatile_journal`, which succeeds if journald does not write to /var/log. Its argument is the root directory, empty for /.

# The files are more reliable than the settings, which take effect only after a restart or a flush. After a change, both files may exist.
has_volatile_journal() {
  machine=$(cat "$1/etc/machine-id" 2>/dev/null) || return 1
  on_disk=$1/var/log/journal/$machine/system.journal
  # shellcheck disable=SC3013 # dash, bash and BusyBox have -nt
  [ ! -e "$on_disk" ] || [ "$1/run/log/journal/$machine/system.journal" -nt "$on_disk" ]
}
