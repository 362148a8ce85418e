import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join, sep } from 'node:path'

import { DeployError, usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { nameProblem } from '#inventory/names.ts'
import type { BackupJson } from './backup-model.ts'
import { newestBackupsFirst } from './choose-backup.ts'
import { backupOf, FieldLines } from './parse-backups.ts'

/**
 * A local directory with copies of backups: those that the user's `copyWith` command has made, or a copy of a host's
 * whole backup directory.
 */
export interface Copies {
  directory: string
  /** The paths of all files in it. */
  files: string[]
  /** One sentence for each directory or link in it that was left out. */
  leftOut: string[]
}

/**
 * A backup in a directory of copies. `host` is the directory. Without an .info file, `clusterId` and `revision` are 0.
 */
export type CopiedBackup = BackupJson & { file: string }

/**
 * Lists a directory of copies. Returns undefined if it has no backups. Throws if unreadable parts of it may have some.
 */
export function copiesIn(directory: string): Copies | undefined {
  const copies: Copies = { directory, files: [], leftOut: [] }
  addFiles(copies, directory, maxDepth, { left: maxEntries })
  if (copies.files.some((file) => backupName.test(basename(file)))) return copies
  if (copies.leftOut.length === 0) return undefined
  throw new DeployError({
    code: 'backups-unknown',
    message: `it is unknown whether ${directory} has backups`,
    answered: copies.leftOut.slice(0, 10).join('\n'),
    next: 'make the copies readable for this user, or name the directory that has the files themselves',
  })
}

/**
 * Lists the backups in the directory, the newest first. Each is a .db file, described by an .info file. If several
 * clusters copy into the directory, returns only those of this one.
 */
export function copiedBackups(cluster: Cluster | Pick<Cluster, 'name'>, { directory, files }: Copies): CopiedBackup[] {
  const infoFilesByName = new Map(
    files.filter((file) => file.endsWith('.info')).map((file) => [withoutExtension(file), file]),
  )
  const infoFilesByBareName = Map.groupBy(infoFilesByName, ([key]) => backupName.exec(`${key}.db`)?.[2])
  const backups = files.flatMap((file) => {
    const [, prefix, rawName] = backupName.exec(basename(file)) ?? []
    if (rawName === undefined) return []
    // The .info file has the backup's name, perhaps with a prefix that the .db file lacks: `cp {file}` leaves NAME.db
    // and CLUSTER-NAME.info. A trial restore may call the cluster differently, so accept any prefix if just one file
    // fits.
    const [only, second] = prefix === undefined ? (infoFilesByBareName.get(rawName) ?? []) : []
    const infoFile =
      infoFilesByName.get(withoutExtension(file)) ??
      infoFilesByName.get(`${cluster.name}-${rawName}`) ??
      (second ? undefined : only?.[1])
    const description = infoFile === undefined ? undefined : readDescription(infoFile)
    const facts = new FieldLines(description ?? '')
    // A host keeps its backups in a directory that is named after the cluster ID.
    const idOfFolder = description === undefined ? undefined : /^[0-9a-f]{8,16}$/.exec(basename(dirname(file)))?.[0]
    const clusterId = facts.matching('cluster_id', /^[0-9a-f]{1,16}$/) ?? idOfFolder ?? '0'
    // Sanitize the name: a browser may have added " (1)", and a host any text.
    const name = rawName.replace(/[^\w.-]/g, '_').slice(0, 120)
    const backup = backupOf(
      'nodes' in cluster ? cluster : undefined,
      { host: directory, clusterId, name, description },
      Date.now(),
    )
    // The name of the cluster that has saved the backup: from its description, or else from the prefix.
    const owner = [facts.sentence('cluster'), prefix].find((each) => nameProblem(each ?? '') === undefined)
    return backup === undefined ? [] : [{ ...backup, file, owner: owner ?? cluster.name }]
  })
  const owners = new Set(backups.map(({ owner }) => owner))
  if (owners.size > 1 && !owners.has(cluster.name))
    throw usageError(
      `${directory} has backups of the clusters ${[...owners].join(', ')}, but none of ${cluster.name}`,
      'give the cluster its old name in the inventory, or put the copies of one cluster into a directory of their own',
    )
  return newestBackupsFirst(
    backups.filter(({ owner }) => owners.size === 1 || owner === cluster.name),
  ) as CopiedBackup[]
}

/** `[CLUSTER-]TIME-NODE.db`. The groups are the optional prefix, and the backup's own name. */
const backupName = /^(?:(.+)-)?(\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-.+)\.db$/

function withoutExtension(file: string): string {
  return basename(file).replace(/\.[a-z]+$/, '')
}

/** Reads an .info file. Returns undefined for a truncated copy, or for an unrelated file with such a name. */
function readDescription(file: string): string | undefined {
  try {
    const text = statSync(file).size > 65_536 ? '' : readFileSync(file, 'utf8').replace(/\r\n?/g, '\n')
    return new FieldLines(text.slice(0, text.lastIndexOf('\n') + 1)).number('revision') === null ? undefined : text
  } catch {
    return undefined
  }
}

/** Limits the search in a directory of copies. This is enough for years of backups. */
const maxEntries = 2_000_000
const maxDepth = 3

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
    // Skip rsync's incomplete copies, and the metadata of macOS and of the file system.
    if (entry.name.startsWith('.') || entry.name === 'lost+found') continue
    if (entry.isDirectory() && depth > 1) addFiles(copies, path, depth - 1, budget)
    else if (entry.isFile() || (entry.isSymbolicLink() && leadsToCopy(path, copies.directory))) copies.files.push(path)
    else if (entry.isSymbolicLink() && /\.(db|info|gz|age)$/.test(entry.name))
      copies.leftOut.push(`${path} is a link to no file of the same name`)
  }
}

/**
 * A symbolic link is followed only to a file of the same name, or to one inside the directory. Otherwise a host that
 * can write there could link to any file of the controller, and receive it in a restore.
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
