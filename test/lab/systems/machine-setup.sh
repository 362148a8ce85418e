#!/bin/sh
# Runs after setup.sh, and gives a virtual machine what a container gets from Docker, or cannot have. Arguments: name, address.
set -eu

echo "$1" >/etc/hostname
printf '127.0.0.1 localhost\n%s %s\n' "$2" "$1" >/etc/hosts
# The lab has no name server.
: >/etc/resolv.conf
printf '[Match]\nType=ether\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n' "$2" >/etc/systemd/network/lab.network
systemctl unmask systemd-sysctl.service systemd-modules-load.service systemd-udevd.service systemd-remount-fs.service systemd-logind.service
systemctl enable systemd-networkd.service
# Under emulation, these take minutes.
systemctl mask apt-daily.timer apt-daily-upgrade.timer ldconfig.service systemd-hwdb-update.service sshd-keygen.service
