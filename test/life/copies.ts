import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { journalInFiles, reachFrom, replayJournal } from '#features/journal/api.ts'
import { hostOutput, onHost, type NodeName } from '../lab/lab.ts'
import { keyProblems, membersOf, type Model } from './model.ts'

/** `copyWith` writes here, and the walk takes the files to a place that survives the hosts. */
export const copiesOnHost = '/var/copies'

/** Returns the directory with the copies of all hosts. */
export async function collectCopies(folder: string, hosts: readonly NodeName[]): Promise<string> {
  const copies = join(folder, 'copies')
  mkdirSync(copies, { recursive: true })
  for (const archive of await Promise.all(hosts.map((host) => hostOutput(host, packNew))))
    execFileSync('tar', ['-xzC', copies], { input: Buffer.from(archive, 'base64') })
  return copies
}

/** Runs the job of the journal, replays the copies as a restore does, and compares the result with the model. */
export async function backupProblems(
  { folder, model }: { folder: string; model: Model },
  { clusterId, revision }: { clusterId: string; revision: number },
): Promise<string[]> {
  const hosts = membersOf(model)
  // A host with a gap in its journal first saves a new backup.
  for (const host of [...hosts, ...hosts]) {
    await onHost(host, 'systemctl start etcd-backup-journal')
    const copies = await collectCopies(folder, hosts)
    const files = readdirSync(copies).map((name) => join(copies, name))
    const base = newestBackup(files, clusterId)
    const journal = await journalInFiles(files, clusterId, () => {})
    if (base === undefined || reachFrom(journal.spans, base.revision) < revision) continue
    const file = join(folder, 'replayed.db')
    const keys = new Set<string>()
    const isBehind = base.revision < revision
    if (isBehind) await replayJournal({ base, journal, revision, file, signal: new AbortController().signal })
    await snapshotStatus(isBehind ? file : base.file, {
      onRevision: ({ key, isDeletion }) => void keys[isDeletion ? 'delete' : 'add'](key.toString()),
    })
    rmSync(file, { force: true })
    return keyProblems(model.data, `${base.file} with the journal`, keys)
  }
  return [`no copy of a backup of ${clusterId} and its journal reaches revision ${revision}`]
}

function newestBackup(files: string[], id: string): { file: string; revision: number; timeMs: number } | undefined {
  const backups = files
    .filter((file) => file.endsWith('.info'))
    .flatMap((info) => {
      const text = readFileSync(info, 'utf8')
      const revision = Number(/^revision=(\d+)$/m.exec(text)?.[1])
      return text.includes(`cluster_id=${id}\n`) ? [{ file: info.replace(/info$/, 'db'), revision, timeMs: 0 }] : []
    })
  return backups.toSorted((a, b) => b.revision - a.revision)[0]
}

/** A file that is still being written comes again the next time. */
const packNew = `mkdir -p ${copiesOnHost} && cd ${copiesOnHost} || exit
[ -e .taken ] || touch -d @0 .taken
touch -d '1 second ago' .next
find . -name 'test-*' -newer .taken | tar -c -T - | gzip -1 | base64
mv .next .taken`
