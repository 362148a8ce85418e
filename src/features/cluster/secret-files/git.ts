import { accessSync, constants } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { ignoreFile, patternOf } from '#base/git/ignore.ts'
import { encryptedFiles, listGitFiles, untrackCommand, type GitFile } from '#base/git/repository.ts'
import type { StatusWarning } from '#session/status-section.ts'

/** A secret file, or a directory with secrets. */
export interface SecretPath {
  path: string
  /** For a directory: matches the paths of the files in it that are harmless. */
  harmless?: RegExp
}

/**
 * Adds the secrets that Git would commit to `.gitignore`. Files that Git already tracks only cause a warning, as only
 * the user may change the index and knows what was pushed.
 */
export async function keepOutOfGit(repository: string, secrets: readonly SecretPath[]): Promise<StatusWarning[]> {
  try {
    const before = await readExposed(repository, secrets)
    if (before.length === 0) return []
    // Ignore the tracked files too. Otherwise the next `git add -A` would undo the user's `git rm --cached`.
    for (const { path } of before) tryToIgnore(path)
    const after = await readExposed(repository, secrets)
    const fixed = before.filter(({ path }) => !after.some((each) => each.path === path))
    const tracked = after.filter((each) => each.isTracked)
    const unignored = after.filter((each) => !each.isTracked)
    return [
      ...(fixed.length > 0 ? [fixedNote(repository, fixed)] : []),
      ...(tracked.length > 0 ? [trackedWarning(repository, tracked)] : []),
      ...(unignored.length > 0 && canAdd(repository) ? [unignoredWarning(repository, unignored)] : []),
    ]
  } catch (error) {
    if (!(error instanceof DeployError)) throw error
    // Usually the clone belongs to another user, as in the container of a CI job. Then `git add` fails too.
    const message = `it is unknown whether Git has secrets, as ${error.message}: ${error.answered?.split('\n')[0]}`
    return [{ host: undefined, message, next: [], severity: 'note' }]
  }
}

export function tryToIgnore(path: string): void {
  try {
    ignoreFile(path)
  } catch {
    // If this fails, the file stays unignored, and a later check with Git reports that.
  }
}

/** Returns the secrets that Git tracks or would add, unless it stores them encrypted. */
async function readExposed(repository: string, secrets: readonly SecretPath[]): Promise<GitFile[]> {
  const paths = secrets.map(({ path }) => path)
  const files = await listGitFiles(repository, paths)
  const encrypted = new Set(encryptedFiles(repository, files))
  return secrets.flatMap(({ path, harmless }) => {
    const exposed = files
      .filter((file) => file.path === path || (file.path.startsWith(`${path}/`) && harmless?.test(file.path) !== true))
      .filter((file) => !encrypted.has(file))
    return exposed.length === 0 ? [] : [{ path, isTracked: exposed.some(({ isTracked }) => isTracked) }]
  })
}

/** Whether `git add` can work here. It cannot in a clone that is mounted read-only. */
function canAdd(repository: string): boolean {
  try {
    accessSync(join(repository, '.git'), constants.W_OK)
    return true
  } catch {
    return false
  }
}

function fixedNote(repository: string, files: readonly GitFile[]): StatusWarning {
  const message = `Git would have added ${namesText(repository, files)}; now it ignores ${files.length > 1 ? 'them' : 'that'}`
  return { host: undefined, message, next: [], severity: 'note' }
}

function trackedWarning(repository: string, files: readonly GitFile[]): StatusWarning {
  const paths = files.map(({ path }) => path)
  return {
    code: 'secret-in-git',
    host: undefined,
    message: `Git tracks files that must stay on this machine: ${namesText(repository, files)}`,
    next: [
      untrackCommand(repository, paths),
      'then commit; a pull deletes these files in other clones, so copy them there first',
      'earlier commits still have them: if others can read those, change each password and key',
    ],
    severity: 'attention',
  }
}

function unignoredWarning(repository: string, files: readonly GitFile[]): StatusWarning {
  return {
    code: 'secret-in-git',
    host: undefined,
    message: `Git would add secrets: ${namesText(repository, files)}`,
    next: files.map(
      ({ path }) => `add this line to ${join(dirname(path), '.gitignore')}: ${patternOf(basename(path))}`,
    ),
    severity: 'attention',
  }
}

function namesText(repository: string, files: readonly GitFile[]): string {
  return files.map(({ path }) => relative(repository, path)).join(', ')
}
