import { hostOutput, type NodeName } from '../lab/lab.ts'

/**
 * Fills the file systems of etcd-deploy's files. All hosts share one real disk, so each directory gets a small full file system of its
 * own. A directory with a binary of etcd is left out. Returns the function that frees the space and keeps all files.
 */
export async function fillDisk(host: NodeName): Promise<() => Promise<void>> {
  await hostOutput(host, fill)
  return async () => void (await hostOutput(host, makeRoom))
}

const each = `set -e
for dir in /etc/etcd /var/lib/etcd-deploy /opt; do
  full=/srv/full$dir`

const fill = `${each}
  [ -d $dir ] && [ -z "$(find $dir -type f -name etcd)" ] || continue
  mkdir -p $full
  mount -t tmpfs -o size=8m,mode=755 tmpfs $full
  cp -a $dir/. $full/
  dd if=/dev/zero of=$full/filler bs=4k 2>/dev/null || :
  mount --move $full $dir
done`

const makeRoom = `${each}
  mountpoint -q $dir || continue
  mount --move $dir $full
  rm -f $full/filler
  cp -a --remove-destination $full/. $dir/
  (cd $dir && find . -mindepth 1 -depth) | while read -r path; do [ -e "$full/$path" ] || [ -L "$full/$path" ] || rm -rf "$dir/$path"; done
  umount $full
  # A member that has started meanwhile has a copy of the mount, in which it would see no later file.
  for pid in $(pgrep -x etcd); do
    while [ "$(stat -fc %T /proc/$pid/root$dir)" = tmpfs ]; do nsenter -t $pid -m umount -l $dir || break; done
  done
done`
