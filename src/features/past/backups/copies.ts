import { readdirSync, realpathSync, statSync } from 'node:fs'
import { basename, join, sep } from 'node:path'

import { DeployError, usageError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'

/**
 * A local directory with copies of backups: those that the user's `copyWith` command has made, or a copy of a host's
 * whole backup directory. The files may lie anywhere below it, and several times.
 */
export interface Copies {
  directory: string
  /** The paths of all files in it. */
  files: string[]
  /** One sentence for each directory or link in it that was left out. */
  leftOut: string[]
}

/** `[CLUSTER-]TIME-NODE.db` or `.info`. */
export const copyName = /^(?:(?<prefix>.+)-)?(?<name>\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-.+)\.(?<ending>db|info)$/

/**
 * Lists a directory of copies. Returns undefined if it has no backups. Throws if unreadable parts of it may have some.
 */
export function copiesIn(directory: string): Copies | undefined {
  const copies = listTree(directory)
  if (copies.files.some((file) => file.endsWith('.db') && copyName.test(basename(file)))) return copies
  if (copies.leftOut.length === 0) return undefined
  throw new DeployError({
    code: 'backups-unknown',
    message: `it is unknown whether ${directory} has backups`,
    answered: copies.leftOut.slice(0, 10).join('\n'),
    next: 'make the copies readable for this user, or name the directory that has the files themselves',
  })
}

/** For a directory in which `copiesIn` has found no backup: throws if it shows which step of the fetch is missing. */
export function refuseUnusableCopies(directory: string): void {
  const { files } = listTree(directory)
  const has = (pattern: RegExp): boolean => files.some((file) => pattern.test(file))
  const message = `${directory} has no backup, which is a file TIME-NODE.db`
  if (has(/Z-[^/]+\.db\.\w+$/)) throw usageError(message, 'decrypt or unpack the copies, so that they end with .db')
  if (has(/\/snapshots\/[0-9a-f]{64}$/))
    throw usageError(
      message,
      `it is a repository of restic: fetch the copies from it, as ${manual('docs/copies.md')} shows`,
    )
  if (has(/(\.journal\.gz|Z-[^/]+\.(info|state\.age))$/))
    throw usageError(
      message,
      `it has only a part of the copies: fetch all of them, as ${manual('docs/copies.md')} shows`,
    )
}

/** Limits the search in a directory of copies. This is enough for years of backups. */
const maxEntries = 2_000_000

function listTree(root: string): Copies {
  const copies: Copies = { directory: root, files: [], leftOut: [] }
  const directories = [root]
  let entryCount = 0
  for (const directory of directories) {
    let entries
    try {
      entries = readdirSync(directory, { withFileTypes: true })
    } catch (error) {
      const { code = '' } = error as NodeJS.ErrnoException
      if (!['ENOENT', 'ENOTDIR'].includes(code)) copies.leftOut.push(`${directory} cannot be read (${code})`)
      continue
    }
    entryCount += entries.length
    if (entryCount > maxEntries)
      throw usageError(`${root} has too many files`, 'name the directory with the copies itself')
    for (const entry of entries) {
      if (isSkipped(entry.name)) continue
      const path = join(directory, entry.name)
      if (entry.isDirectory()) directories.push(path)
      else if (entry.isFile() || (entry.isSymbolicLink() && leadsToCopy(path, root))) copies.files.push(path)
      else if (entry.isSymbolicLink() && /\.(db|info|gz|age)$/.test(entry.name))
        copies.leftOut.push(`${path} is a link to no file of the same name`)
    }
  }
  return copies
}

/**
 * Hidden names are rsync's incomplete copies, and the metadata of macOS and of the file system. The exception is
 * `.copy.*`: the hosts hand files to `copyWith` from there, and programs such as restic keep that path.
 */
function isSkipped(name: string): boolean {
  return (name.startsWith('.') && !name.startsWith('.copy.')) || name === 'lost+found'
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
