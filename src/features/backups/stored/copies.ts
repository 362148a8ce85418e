import { readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'

import { usageError } from '../../../base/errors.ts'
import type { Cluster } from '../../../inventory/model.ts'
import type { BackupJson } from '../info/backup-model.ts'
import { parseBackups } from '../info/parse-backups.ts'
import { newestFirst } from './choose-backup.ts'

/** A local directory with what `copyWith` has copied, or with a copy of the whole directory of the backups. */
export interface Copies {
  directory: string
  /** The paths of all files in it. */
  files: string[]
}

/** Its `host` is the directory. Without a description, its `clusterId` and `revision` are 0. */
export type CopiedBackup = BackupJson & { file: string }

/** Returns undefined unless this is a directory with backups. */
export function copiesIn(directory: string): Copies | undefined {
  const files = filesIn(directory, 3, { left: mostEntries })
  return files.some((file) => backupName.test(basename(file))) ? { directory, files } : undefined
}

/** The newest first. If several clusters copy into the directory, only those of this one. */
export function copiedBackups(cluster: Cluster, { directory, files }: Copies): CopiedBackup[] {
  const descriptions = new Map(files.filter((file) => file.endsWith('.info')).map((file) => [keyOf(file), file]))
  const found = files.flatMap((file) => {
    const [, prefix, name = ''] = backupName.exec(basename(file)) ?? []
    if (name === '') return []
    // `cp {file}` gives a backup a name without the cluster, but not its description.
    const info = descriptions.get(keyOf(file)) ?? descriptions.get(`${cluster.name}-${name}`)
    const text = info === undefined ? '' : descriptionIn(info)
    const inFolder = text === '' ? undefined : /^[0-9a-f]{8,16}$/.exec(basename(dirname(file)))?.[0]
    const clusterId = /^cluster_id=([0-9a-f]+)$/m.exec(text)?.[1] ?? inFolder ?? '0'
    const [backup] = parseBackups(cluster, directory, `\ninfo=/${clusterId}/${name}.info\n${text}`, Date.now()).backups
    const owner = /^cluster=(.+)$/m.exec(text)?.[1] ?? prefix ?? cluster.name
    return backup === undefined ? [] : [{ ...backup, file, owner }]
  })
  const owners = new Set(found.map(({ owner }) => owner))
  if (owners.size > 1 && !owners.has(cluster.name))
    throw usageError(
      `${directory} has backups of the clusters ${[...owners].join(', ')}, but none of ${cluster.name}`,
      'give the cluster its old name in the inventory, or put the copies of one cluster into a directory of their own',
    )
  return newestFirst(found.filter(({ owner }) => owners.size === 1 || owner === cluster.name)) as CopiedBackup[]
}

const backupName = /^(?:(.+)-)?(\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-.+)\.db$/

function keyOf(file: string): string {
  return basename(file).replace(/\.[a-z]+$/, '')
}

/** A copy that was cut off, or another file with such a name, describes nothing. */
function descriptionIn(file: string): string {
  try {
    const text = statSync(file).size > 65_536 ? '' : readFileSync(file, 'utf8').replaceAll('\r', '')
    return /^revision=\d+\n/m.test(text) ? text : ''
  } catch {
    return ''
  }
}

/** Years of copies. */
const mostEntries = 2_000_000

function filesIn(directory: string, depth: number, budget: { left: number }): string[] {
  let entries
  try {
    entries = readdirSync(directory, { withFileTypes: true })
  } catch {
    // A file, or lost+found.
    return []
  }
  budget.left -= entries.length
  if (budget.left < 0) throw usageError(`${directory} has too many files`, 'name the directory with the copies itself')
  return entries.flatMap((entry) => {
    const path = join(directory, entry.name)
    // Incomplete copies of rsync, and the metadata of macOS.
    if (entry.name.startsWith('.')) return []
    if (entry.isDirectory()) return depth === 1 ? [] : filesIn(path, depth - 1, budget)
    return entry.isFile() || entry.isSymbolicLink() ? [path] : []
  })
}
