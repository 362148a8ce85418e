import { rm } from 'node:fs/promises'
import { join } from 'node:path'

import { hostOutput } from '../../../test/lab/lab.ts'
import { evict } from '../../large/outage.ts'
import { onFirstHost } from '../hosts.ts'
import type { Stopwatch } from '../stopwatch.ts'

export async function saveAndTest(watch: Stopwatch): Promise<void> {
  const { size, folder } = watch.trial
  await testSnapshot(watch)
  const { members } = size
  await watch.changes('backup now', { byTools: { save: members, inspect: members } })
  const [name = ''] = /\d{4}[\dTZ-]+-node1/.exec(await hostOutput('node1', 'ls -t /var/backups/etcd/*')) ?? []
  const each = Math.ceil(size.backups / members) - 1
  await Promise.all((await watch.members()).map((host) => hostOutput(host, olderBackups(each))))
  await watch.reads('backup list')
  await watch.changes('backup fetch', { args: [name, 'fetched.db'], byTools: { save: 1 } })
  await rm(join(folder, 'fetched.db'))
  await watch.changes('space --keys', { byTools: { inspect: 1 } })
}

export async function testSnapshot(watch: Stopwatch): Promise<void> {
  await watch.tool('save', () => onFirstHost('etcdctl snapshot save /var/tmp/by-hand.db'))
  await watch.tool('restore', () =>
    onFirstHost('etcdutl snapshot restore /var/tmp/by-hand.db --data-dir /var/tmp/by-hand'),
  )
  await onFirstHost('rm -r /var/tmp/by-hand.db /var/tmp/by-hand')
  await watch.tool('start', () => hostOutput('node2', 'systemctl restart etcd'))

  await watch.changes('snapshot save', { args: ['saved.db'], byTools: { save: 1 } })
  await evict(join(watch.trial.folder, 'saved.db'))
  await watch.changes('snapshot test', { args: ['saved.db'], byTools: { restore: 1, start: 1 } })
  await rm(join(watch.trial.folder, 'saved.db'))
}

/** Gives the newest backup of a host further names, one for each hour before it. */
function olderBackups(count: number): string {
  return `set -eu
    info=$(ls -t /var/backups/etcd/*/*.info | head -n 1)
    folder=\${info%/*} node=\${info##*Z-} rest=$(grep -v '^time=' "$info")
    seq -f '%.0f hours ago' ${count} | date -u -f - +%Y-%m-%dT%H-%M-%SZ | while read -r time; do
      ln "\${info%.info}.db" "$folder/$time-\${node%.info}.db"
      printf 'time=%s\\n%s\\n' "$time" "$rest" >"$folder/$time-$node"
    done`
}
