# Defines `needs_reboot`, which succeeds if an update takes effect only after a reboot. Its argument is the root directory, empty for /.

needs_reboot() {
  # Debian and Ubuntu, then SUSE.
  if [ -e "$1/run/reboot-required" ] || [ -e "$1/run/reboot-needed" ]; then return 0; fi
  # Debian writes its file only if the package unattended-upgrades is installed.
  if has_newer_kernel "$1" || has_replaced_kernel; then return 0; fi
  # Red Hat and its relatives. An error counts as yes: a needless reboot does less harm than a patch that never takes effect.
  if command -v needs-restarting >/dev/null; then ! needs-restarting -r >/dev/null 2>&1
  elif command -v dnf >/dev/null; then ! dnf needs-restarting -r >/dev/null 2>&1
  else command -v yum >/dev/null; fi
}

# Compares only the leading numbers, because two flavours of one release, such as amd64 and rt-amd64, may be installed together.
has_newer_kernel() {
  running=$(uname -r)
  running=${running%%[!0-9.-]*}
  running=${running%[.-]}
  for image in "$1"/boot/vmlinu[xz]-[0-9]* "$1"/lib/modules/[0-9]*/vmlinuz; do
    [ -e "$image" ] || continue
    release=${image%/vmlinuz}
    release=${release##*/}
    release=${release#vmlinu?-}
    release=${release%%[!0-9.-]*}
    release=${release%[.-]}
    [ "$(printf '%s\n' "$release" "$running" | sort -V | tail -n 1)" = "$running" ] || return 0
  done
  return 1
}

# Debian may update a kernel under the same name. The running one has the version of its package in `uname -v`.
has_replaced_kernel() {
  built=$(uname -v | sed -n 's/.* Debian \([0-9][^ ]*\) .*/\1/p')
  [ -n "$built" ] && command -v dpkg-query >/dev/null || return 1
  # In a container, the package of the running kernel is not installed.
  # shellcheck disable=SC2016 # A field of dpkg-query
  installed=$(dpkg-query -W -f '${Version}' "linux-image-$(uname -r)" 2>/dev/null) || return 1
  [ -n "$installed" ] && [ "$installed" != "$built" ]
}
