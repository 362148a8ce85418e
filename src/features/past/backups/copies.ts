import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join, sep } from 'node:path'

import { DeployError, usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { nameProblem } from '#inventory/names.ts'
import type { BackupJson } from './backup-model.ts'
import { newestFirst } from './choose-backup.ts'
import { backupOf, Fields } from './parse-backups.ts'

/** A local directory with what `copyWith` has copied, or with a copy of the whole directory of the backups. */
export interface Copies {
  directory: string
  /** The paths of all files in it. */
  files: string[]
  /** One sentence for each directory or link in it that was left out. */
  leftOut: string[]
}

/** Its `host` is the directory. Without a description, its `clusterId` and `revision` are 0. */
export type CopiedBackup = BackupJson & { file: string }

/** Returns undefined unless this is a directory with backups. Throws if that is unknown. */
export function copiesIn(directory: string): Copies | undefined {
  const copies: Copies = { directory, files: [], leftOut: [] }
  addFiles(copies, directory, 3, { left: mostEntries })
  if (copies.files.some((file) => backupName.test(basename(file)))) return copies
  if (copies.leftOut.length === 0) return undefined
  throw new DeployError({
    code: 'backups-unknown',
    message: `it is unknown whether ${directory} has backups`,
    answered: copies.leftOut.slice(0, 10).join('\n'),
    next: 'make the copies readable for this user, or name the directory that has the files themselves',
  })
}

/** The newest first. If several clusters copy into the directory, only those of this one. */
export function copiedBackups(cluster: Cluster | Pick<Cluster, 'name'>, { directory, files }: Copies): CopiedBackup[] {
  const descriptions = new Map(files.filter((file) => file.endsWith('.info')).map((file) => [keyOf(file), file]))
  const unprefixed = Map.groupBy(descriptions, ([key]) => backupName.exec(`${key}.db`)?.[2])
  const found = files.flatMap((file) => {
    const [, prefix, given] = backupName.exec(basename(file)) ?? []
    if (given === undefined) return []
    // With `cp {file}`, the backup's name lacks the cluster prefix, but the name of its description has it. The
    // cluster of a drill has another name.
    const [only, second] = prefix === undefined ? (unprefixed.get(given) ?? []) : []
    const info =
      descriptions.get(keyOf(file)) ?? descriptions.get(`${cluster.name}-${given}`) ?? (second ? undefined : only?.[1])
    const description = info === undefined ? undefined : descriptionIn(info)
    const facts = new Fields(description ?? '')
    const inFolder = description === undefined ? undefined : /^[0-9a-f]{8,16}$/.exec(basename(dirname(file)))?.[0]
    const clusterId = facts.matching('cluster_id', /^[0-9a-f]{1,16}$/) ?? inFolder ?? '0'
    // A browser may have added " (1)", and a host any text.
    const name = given.replace(/[^\w.-]/g, '_').slice(0, 120)
    const backup = backupOf(
      'nodes' in cluster ? cluster : undefined,
      { host: directory, clusterId, name, description },
      Date.now(),
    )
    const owner = [facts.sentence('cluster'), prefix].find((each) => nameProblem(each ?? '') === undefined)
    return backup === undefined ? [] : [{ ...backup, file, owner: owner ?? cluster.name }]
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
function descriptionIn(file: string): string | undefined {
  try {
    const text = statSync(file).size > 65_536 ? '' : readFileSync(file, 'utf8').replace(/\r\n?/g, '\n')
    return new Fields(text.slice(0, text.lastIndexOf('\n') + 1)).number('revision') === null ? undefined : text
  } catch {
    return undefined
  }
}

/** Limits the search in a directory of copies. This is enough for years of backups. */
const mostEntries = 2_000_000

function addFiles(copies: Copies, directory: string, depth: number, budget: { left: number }): void {
  let entries
  try {
    entries = readdirSync(directory, { withFileTypes: true })
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException
    if (!['ENOENT', 'ENOTDIR'].includes(code)) copies.leftOut.push(`${directory} cannot be read (${code})`)
    return
  }
  budget.left -= entries.length
  if (budget.left < 0) throw usageError(`${directory} has too many files`, 'name the directory with the copies itself')
  for (const entry of entries) {
    const path = join(directory, entry.name)
    // Incomplete copies of rsync, and the metadata of macOS and of the file system.
    if (entry.name.startsWith('.') || entry.name === 'lost+found') continue
    if (entry.isDirectory() && depth > 1) addFiles(copies, path, depth - 1, budget)
    else if (entry.isFile() || (entry.isSymbolicLink() && leadsToCopy(path, copies.directory))) copies.files.push(path)
    else if (entry.isSymbolicLink() && /\.(db|info|gz|age)$/.test(entry.name))
      copies.leftOut.push(`${path} is a link to no file of the same name`)
  }
}

/**
 * Whether a symbolic link is safe to follow. A host that can write to the directory could otherwise link to any file of
 * the controller, and receive it in a restore.
 */
function leadsToCopy(link: string, directory: string): boolean {
  try {
    const target = realpathSync(link)
    const isCopy = basename(target) === basename(link) || target.startsWith(realpathSync(directory) + sep)
    return isCopy && statSync(target).isFile()
  } catch {
    return false
  }
}
