#!/bin/sh
# Boots the Debian in the directory $1 as the first process of new namespaces. It sees only cgroup v2, whatever this machine uses.
set -eu
mount --bind "$1" "$1"
cd "$1"

# The new system must not change the settings of this machine's kernel, apart from those of its own network.
mount -t proc proc proc
mount --bind proc/sys/net proc/sys/net
mount --rbind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup

mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev/
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx

# Docker does not work in a plain chroot.
pivot_root . mnt
cd /
hash -r
umount -l /mnt
mount --make-rshared /
exec env -i container=other /sbin/init
