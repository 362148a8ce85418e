import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { shellFile } from '#base/shell-file.ts'
import { servedRevision, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { assignments } from '#features/backups/job/texts.ts'
import { journalInFiles, type Journal } from '#features/journal/api.ts'
import { run } from '../../../lab/process.ts'
import { putPrograms } from '../../../unit/steps/local-script.ts'
import type { LocalEtcd } from '../../etcd/kv/local-etcd.ts'

const script = shellFile(import.meta.url, '../../../../src/features/journal/job/save.sh')

/** A host that runs the real script of the journal against an etcd on loopback. Only systemctl is replaced. `edit` lowers its limits. */
export async function localHost(etcd: LocalEtcd, node = 'node1', edit = (text: string) => text) {
  const home = join(etcd.folder, node)
  const copies = join(etcd.folder, 'copies')
  const kv = etcd.client()
  const { clusterId } = await kv.head()
  kv.close()
  const folder = join(home, 'backups', clusterId)
  for (const each of [folder, copies]) mkdirSync(each, { recursive: true })
  const settings = assignments({
    ...Object.fromEntries(['etcdutl', 'ca', 'cert', 'wal', 'others', 'copy_paths'].map((name) => [name, ''])),
    etcdctl: join(etcd.folder, 'etcdctl'),
    cluster: 'my-test',
    node,
    directory: join(home, 'backups'),
    metrics: join(home, 'etcd-backup.prom'),
    data: join(etcd.folder, 'data'),
    formed: join(home, 'formed'),
    own: `http://127.0.0.1:${etcd.port}`,
    copies: 'yes',
    backup_every: '21600',
    backup_unit: 'etcd-backup.service',
  })
  writeFileSync(join(home, 'settings'), `${settings}copy_with() { quietly cp "$file" ${copies}/; }\n`)
  writeFileSync(join(home, 'journal.sh'), edit(script))
  writeFileSync(join(home, 'started'), '')
  await putPrograms(home, { systemctl: `[ "$1" != start ] || echo "$3" >>${home}/started` })
  return {
    home,
    folder,
    copies,
    /** One run of the timer. */
    run: () =>
      run('sh', [join(home, 'journal.sh'), join(home, 'settings')], {
        env: { PATH: `${home}:${process.env['PATH']}` },
      }),
    segments: () => readdirSync(join(folder, 'journal')).filter((name) => name.endsWith('.gz')),
    startedBackups: () => readFileSync(join(home, 'started'), 'utf8').split('\n').length - 1,
    async backUp(): Promise<{ file: string; revision: number }> {
      const name = `2026-01-01T00-00-${String(readdirSync(folder).length).padStart(2, '0')}Z-${node}`
      const file = join(folder, `${name}.db`)
      await etcd.etcdctl('snapshot', 'save', file)
      const revision = servedRevision(await snapshotStatus(file))
      writeFileSync(join(folder, `${name}.info`), `revision=${revision}\n`)
      return { file, revision }
    },
    /** The copies of all hosts. */
    copied: (onBroken: (file: string) => void = () => {}): Promise<Journal> =>
      journalInFiles(
        readdirSync(copies).map((name) => join(copies, name)),
        clusterId,
        onBroken,
      ),
  }
}
