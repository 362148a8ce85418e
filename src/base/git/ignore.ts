import { appendFileSync, lstatSync, mkdirSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'

import { refusedError } from '../errors.ts'
import {
  encryptedFiles,
  excludeFileOf,
  ignoredFiles,
  inRealFolder,
  findRepository,
  trackedFiles,
} from './repository.ts'

/**
 * Makes Git ignore this one file, by a line in the `.gitignore` beside it. The directory must exist. Outside a
 * repository, the line only prepares for a later `git init`, so a failure to write it is ignored and does not fail a
 * backup.
 */
export function ignoreFile(file: string): void {
  const path = inRealFolder(file)
  const folder = dirname(path)
  const pattern = patternOf(basename(path))
  const gitignore = join(folder, '.gitignore')
  if (hasRule(gitignore, pattern)) return
  const repository = findRepository(folder)
  if (repository === undefined) {
    if (!isSharedByAll(folder)) tryToAdd(gitignore, pattern)
    return
  }
  const isIgnored = (): boolean => ignoredFiles(repository, [path]).length > 0
  if (isIgnored() || tryToAdd(gitignore, pattern)) return
  const relativeFolder = relative(repository, folder)
  // Fall back to the clone's info/exclude. Check the result, because any .gitignore overrides the rules in that file.
  if (
    tryToAdd(excludeFileOf(repository), relativeFolder === '' ? pattern : `/${escaped(relativeFolder)}${pattern}`) &&
    isIgnored()
  )
    return
  throw refusedError({
    code: 'secret-in-git',
    message: `Git would add the secret ${path}, and ${gitignore} cannot be changed`,
    next: `add this line to that file: ${pattern}`,
  })
}

/**
 * Makes Git ignore a directory that holds only files of etcd-deploy, such as `pki/`. Returns whether a `.gitignore` was
 * written. Changes nothing if the user has edited that file, or has removed it to commit the files encrypted.
 */
export function ignoreFolder(folder: string): boolean {
  const gitignore = join(folder, '.gitignore')
  if (statSync(gitignore, { throwIfNoEntry: false })?.size || isCommittedEncrypted(folder)) return false
  appendFileSync(gitignore, '*\n', { mode: 0o600, flush: true })
  return true
}

/** Whether `ignoreFolder` has written the `.gitignore` of this directory. */
export function isIgnoredFolder(folder: string): boolean {
  return readTextOrEmpty(join(folder, '.gitignore')) === '*\n'
}

/**
 * Returns the line for a `.gitignore` that matches this file in the same directory. Our temporary files have a random
 * suffix or a process ID in their names. They get a wildcard, so that not every run adds a line.
 */
export function patternOf(name: string): string {
  if (/^\..+\.new-[\da-f]{12}$/.test(name)) return '/.*.new-????????????'
  if (/^\..+\.etcd-deploy\.\d+$/.test(name)) return '/.*.etcd-deploy.[0-9]*'
  return `/${escaped(name)}`
}

const header = '# Keys and data that etcd-deploy keeps out of Git'

/** Escapes a name for `.gitignore`. A pattern cannot contain a line break, so `?` stands for one. */
function escaped(name: string): string {
  return name.replaceAll(/[\\*?[]| $/g, '\\$&').replaceAll(/[\r\n]/g, '?')
}

/** Whether the file has the rule, and no later line with `!`, which might undo it. */
function hasRule(file: string, pattern: string): boolean {
  const lines = readTextOrEmpty(file).split(/\r?\n/)
  return (
    lines.findLastIndex((line) => line === pattern || line === '*') > lines.findLastIndex((line) => line[0] === '!')
  )
}

/**
 * Adds the rule to an ignore file, and returns whether the file has it now. Appends, so that concurrent runs lose no
 * line, and the user's file keeps its owner and mode.
 */
function tryToAdd(file: string, pattern: string): boolean {
  if (hasRule(file, pattern)) return true
  try {
    const stats = lstatSync(file, { throwIfNoEntry: false })
    // Git ignores a .gitignore that is a link. Respect a read-only file, although root could write to it.
    if (stats !== undefined && (!stats.isFile() || (stats.mode & 0o222) === 0)) return false
    if (basename(file) === 'exclude') mkdirSync(dirname(file), { recursive: true })
    const text = readTextOrEmpty(file)
    const lineEnd = text.includes('\r\n') ? '\r\n' : '\n'
    // End an unfinished last line, and add our header if it is missing.
    const lines = [...(text === '' || text.endsWith('\n') ? [] : ['']), ...(text.includes(header) ? [] : [header])]
    appendFileSync(file, [...lines, pattern, ''].join(lineEnd), { mode: 0o644, flush: true })
    return true
  } catch {
    return false
  }
}

/**
 * Whether all users can write to the directory, like /tmp. Nobody runs `git init` there, and another user could have
 * prepared the `.gitignore`.
 */
function isSharedByAll(folder: string): boolean {
  // The sticky bit, and write permission for others.
  return (statSync(folder).mode & 0o1002) === 0o1002
}

/** Whether Git tracks a key in this directory through a filter that encrypts it, such as git-crypt. */
function isCommittedEncrypted(directory: string): boolean {
  const folder = dirname(inRealFolder(join(directory, '.gitignore')))
  const repository = findRepository(folder)
  if (repository === undefined) return false
  const tracked = trackedFiles(repository, [folder]).map((path) => ({ path, isTracked: true }))
  return encryptedFiles(repository, tracked).some(({ path }) => path.endsWith('.key'))
}

function readTextOrEmpty(file: string): string {
  try {
    return lstatSync(file).isFile() ? readFileSync(file, 'utf8') : ''
  } catch {
    return ''
  }
}
