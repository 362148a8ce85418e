import { randomBytes } from 'node:crypto'
import { mkdir, readdir, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'

import { renamePath, syncPath } from '#base/durable-files.ts'
import { DeployError, usageError } from '#base/errors.ts'
import { createSecretFile } from '#base/secret-files.ts'
import { Secret } from '#base/secret.ts'

/** File contents, by their paths in the directory. */
export type PkiFiles = Record<string, string | Uint8Array | Secret>

/**
 * Creates a directory with all its files, or nothing. It is written under a temporary name, synced and renamed, so a
 * crash leaves either the old state or the new one. Returns `taken` if another process was first: an existing directory
 * is never replaced. `root` is the directory around it that Git ignores.
 */
export async function publish(
  parent: string,
  name: string,
  files: PkiFiles,
  root: string,
): Promise<'published' | 'taken'> {
  const temporary = join(parent, `${temporaryPrefix}${randomBytes(6).toString('hex')}`)
  try {
    await removeAbandoned(parent)
    await mkdir(temporary, { mode: 0o700 })
    const folders = new Set(Object.keys(files).map((path) => dirname(join(temporary, path))))
    for (const folder of folders) await mkdir(folder, { recursive: true, mode: 0o700 })
    await Promise.all(Object.entries(files).map(([path, content]) => write(join(temporary, path), content, root)))
    for (const folder of withParents(folders, temporary)) syncPath(folder)
    renamePath(temporary, join(parent, name))
    return 'published'
  } catch (cause) {
    await rm(temporary, { recursive: true, force: true })
    const isOpening = (cause as NodeJS.ErrnoException).syscall === 'open'
    if (isOpening && hasCode(cause, 'EEXIST')) throw caseCollision(parent, cause)
    // rename(2) replaces only an empty directory.
    if (hasCode(cause, 'ENOTEMPTY') || hasCode(cause, 'EEXIST')) return 'taken'
    throw cannotWrite(join(parent, name), cause)
  }
}

export function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code
}

const temporaryPrefix = '.new-'
/** Older temporary files belong to a killed run, because no run writes for so long. */
const abandonedAfterMs = 3_600_000

function cannotWrite(path: string, cause: unknown): DeployError {
  return new DeployError({
    message: `cannot write ${path}`,
    answered: cause instanceof Error ? cause.message : String(cause),
    cause,
  })
}

/**
 * The error for a file that already exists in a new directory, which means that two names differ only in their case.
 */
function caseCollision(parent: string, cause: unknown): DeployError {
  return usageError(
    `two names differ only in upper and lower case, which the file system of ${parent} ignores: ${basename((cause as NodeJS.ErrnoException).path ?? '')}`,
    'rename one of them in tls.clients of the inventory',
  )
}

async function removeAbandoned(parent: string): Promise<void> {
  for (const entry of await readdir(parent)) {
    if (!entry.startsWith(temporaryPrefix)) continue
    const path = join(parent, entry)
    const stats = await stat(path).catch(() => undefined)
    if (stats && Date.now() - stats.mtimeMs > abandonedAfterMs) await rm(path, { recursive: true, force: true })
  }
}

/** Unlike `writeFiles`, this syncs the many files of a revision in parallel. */
async function write(path: string, content: PkiFiles[string], root: string): Promise<void> {
  const file = await createSecretFile(path, root)
  try {
    await file.writeFile(content instanceof Secret ? content.reveal() : content)
    await file.sync()
  } finally {
    await file.close()
  }
}

/** All directories up to `top`, the deepest first. */
function withParents(folders: Iterable<string>, top: string): string[] {
  const all = new Set<string>([top])
  for (const folder of folders) {
    for (let at = folder; at !== top; at = dirname(at)) all.add(at)
  }
  return [...all].toSorted((a, b) => b.length - a.length)
}
