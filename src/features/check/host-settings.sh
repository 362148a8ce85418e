# Prints `reboots PROGRAM` for each updater that reboots the host without a lock, and `volatile-journal`. Argument: the root directory, empty
# for /.

root=$1
. ../../observe/volatile-journal.sh

is_active() { systemctl is-active --quiet "$1" 2>/dev/null; }
# The last assignment wins. The pattern fits the simple values of shell, INI and TOML files.
setting() { # key, files
  key=$1; shift
  grep -hs '' "$@" </dev/null | sed -n "s/^[[:space:]]*${key}[[:space:]]*=[[:space:]\"']*\([[:alnum:]_-]*\).*/\1/p" | tail -n 1
}

# Flatcar. locksmithd publishes the strategy that it runs with, and exits if that is `off`.
if is_active locksmithd.service && is_active update-engine.service; then
  [ "$(setting STRATEGY "$root/run/update-engine/coordinator.conf")" = etcd-lock ] || echo 'reboots locksmithd'
fi

# Fedora CoreOS. Zincati reads its files in the order of their names, and of equal names only the one in the last directory.
if is_active zincati.service; then
  set --
  for name in $(for file in "$root"/usr/lib/zincati/config.d/*.toml "$root"/run/zincati/config.d/*.toml "$root"/etc/zincati/config.d/*.toml; do
    [ ! -e "$file" ] || echo "${file##*/}"
  done | sort -u); do
    for folder in etc run usr/lib; do
      file=$root/$folder/zincati/config.d/$name
      if [ -e "$file" ]; then set -- "$@" "$file"; break; fi
    done
  done
  [ "$(setting '[updates.]*enabled' "$@")" = false ] || [ "$(setting '[updates.]*strategy' "$@")" = fleet_lock ] || echo 'reboots zincati'
fi

# Debian and Ubuntu.
if command -v unattended-upgrade >/dev/null && is_active apt-daily-upgrade.timer; then
  periodic=1 interval=0 reboot=false
  eval "$(apt-config shell periodic APT::Periodic::Enable interval APT::Periodic::Unattended-Upgrade reboot Unattended-Upgrade::Automatic-Reboot/b)"
  [ "$periodic" = 0 ] || [ "$interval" = 0 ] || [ "$reboot" = false ] || echo 'reboots unattended-upgrades'
fi

# Fedora, RHEL and its relatives. One of the timers installs updates regardless of `apply_updates`.
set -- "$root/usr/share/dnf5/dnf5-plugins/automatic.conf" "$root/etc/dnf/automatic.conf"
case $(setting reboot "$@") in when-*)
  if is_active dnf-automatic-install.timer || {
    setting apply_updates "$@" | grep -qixE '1|yes|true|on' && { is_active dnf-automatic.timer || is_active dnf5-automatic.timer; }
  }; then echo 'reboots dnf-automatic'; fi ;;
esac

# SUSE's transactional systems. kured takes a lock, and so can older releases of rebootmgr.
if is_active transactional-update.timer; then
  conf=transactional-update.conf
  case $(setting REBOOT_METHOD "$root/usr/etc/$conf" "$root/usr/etc/$conf.d"/* "$root/etc/$conf") in
  none | notify | kured) ;;
  systemd | kexec) echo 'reboots transactional-update' ;;
  *) { is_active rebootmgr.service && rebootmgrctl get-strategy | grep -qE ': (off|etcd-lock)$'; } || echo 'reboots transactional-update' ;;
  esac
fi

if has_volatile_journal "$root"; then echo volatile-journal; fi
