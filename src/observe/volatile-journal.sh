# Defines `has_volatile_journal`, which succeeds if journald does not write to /var/log. Its argument is the root directory, empty for /.

# The files are more reliable than the settings: with Storage=auto, a new /var/log/journal takes effect only after a flush, which deletes
# the journal in /run.
has_volatile_journal() {
  machine=$(cat "$1/etc/machine-id" 2>/dev/null) || return 1
  [ -e "$1/run/log/journal/$machine/system.journal" ] || [ ! -e "$1/var/log/journal/$machine/system.journal" ]
}
