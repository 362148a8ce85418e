import { suggest } from '#base/suggest.ts'
import type { ScriptResult } from '#engine/run-script.ts'
import type { Host } from '#host/host.ts'
import { SourceFailed } from '#transfer/receive.ts'

/** The exit code of save.sh. */
const noSpace = 3

export function saveFailed(host: Host, { code, stderr }: ScriptResult): SourceFailed {
  const full = code === noSpace
  return new SourceFailed({
    message: full ? 'this host has no space for a snapshot' : 'etcd could not save a snapshot',
    host: host.name,
    tried: 'etcdctl snapshot save',
    answered: stderr.trim() === '' ? `exit status ${code}` : stderr,
    next: full
      ? 'free space on the file system of /var/lib/etcd-deploy on this host'
      : `check the members: ${suggest`status`}`,
  })
}

export function damaged(host: Host, why: string): SourceFailed {
  return new SourceFailed({
    message: `the snapshot is damaged: ${why}`,
    host: host.name,
    tried: 'check the downloaded snapshot',
    next: 'no file was saved; try again, and if it fails again, check the disk of this host',
  })
}
