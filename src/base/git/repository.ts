import { execFile, spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'

import { DeployError } from '../errors.ts'
import { quoteIfNeeded } from '../quote.ts'

// These functions query Git and change nothing. They take and return absolute paths whose directories have no symlinks.

/** A file that is in Git's index, or that `git add -A` would put there. */
export interface GitFile {
  path: string
  isTracked: boolean
}

/** The top of the working tree around a directory. Starts no process. */
export function findRepository(folder: string): string | undefined {
  if (existsSync(join(folder, '.git'))) return folder
  return dirname(folder) === folder ? undefined : findRepository(dirname(folder))
}

/**
 * Resolves the symlinks in the directories of a path, as Git follows none. The file and its directory need not exist.
 */
export function inRealFolder(path: string): string {
  const folder = dirname(resolve(path))
  return join(existsSync(folder) ? realpathSync(folder) : inRealFolder(folder), basename(path))
}

/** Lists the files at or below `paths` that Git has or would add. Without Git, there are none. Throws if Git fails. */
export function listGitFiles(repository: string, paths: readonly string[]): Promise<GitFile[]> {
  const args = [...listIndexArgs, '-t', '--others', '--exclude-standard', '--', ...namesIn(repository, paths)]
  return new Promise((done, fail) => {
    execFile('git', args, optionsIn(repository), (error, stdout, stderr) => {
      if (error !== null && error.code !== 'ENOENT')
        return fail(new DeployError({ message: `git cannot read ${repository}`, answered: stderr || error.message }))
      // With `-t`, each name follows a status letter and a space. `?` marks an untracked file.
      done(fieldsOf(stdout).map((line) => ({ path: join(repository, line.slice(2)), isTracked: line[0] !== '?' })))
    })
  })
}

/** Lists the files at or below `paths` that are in the index, also deleted ones. Empty if Git gives no answer. */
export function trackedFiles(repository: string, paths: readonly string[]): string[] {
  const names = fieldsOf(askGit(repository, [...listIndexArgs, '--', ...namesIn(repository, paths)]))
  return names.map((name) => join(repository, name))
}

/** Those of `paths` that a rule ignores, whether or not they exist. Empty if Git gives no answer. */
export function ignoredFiles(repository: string, paths: readonly string[]): string[] {
  const names = fieldsOf(
    askGit(repository, ['check-ignore', '-z', '--no-index', '--stdin'], namesIn(repository, paths)),
  )
  return names.map((name) => join(repository, name))
}

/** Those of `files` that a filter such as git-crypt encrypts on their way into Git. */
export function encryptedFiles(repository: string, files: readonly GitFile[]): GitFile[] {
  if (files.length === 0) return []
  const paths = files.map(({ path }) => path)
  const answers = fieldsOf(askGit(repository, ['check-attr', '-z', '--stdin', 'filter'], namesIn(repository, paths)))
  // Git prints three fields for each file: the path, the attribute and its value.
  const filters = files.map((_, index) => answers[3 * index + 2] ?? 'unspecified')
  if (filters.every((filter) => plainFilters.has(filter))) return []
  const config = fieldsOf(askGit(repository, ['config', '-z', '--name-only', '--get-regexp', '^filter\\.']))
  return files.filter(({ isTracked }, index) => {
    const filter = filters[index] ?? 'unspecified'
    // Git skips a filter that this clone has not configured, so it would add a new file unencrypted. A tracked file is
    // assumed to come from a clone that had the filter.
    const isSetUp = config.includes(`filter.${filter}.clean`) || config.includes(`filter.${filter}.process`)
    return !plainFilters.has(filter) && (isTracked || isSetUp)
  })
}

/**
 * The commit that is checked out around `file`, and whether that file or one of `others` differs from it. Undefined
 * outside a repository, and if Git gives no answer.
 */
export function commitOf(file: string, others: readonly string[]): { commit: string; modified: boolean } | undefined {
  const path = inRealFolder(file)
  const repository = findRepository(dirname(path))
  if (repository === undefined) return undefined
  const inside = [path, ...others.map(inRealFolder)].filter((each) => findRepository(dirname(each)) === repository)
  // An ignored or untracked file is in no commit. Without optional locks, Git does not write its index.
  const status = ['status', '--porcelain=v2', '-z', '--branch', '--untracked-files=all', '--ignored']
  const options = ['-c', 'core.fsmonitor=', '--literal-pathspecs', '--no-optional-locks']
  const fields = fieldsOf(askGit(repository, [...options, ...status, '--', ...namesIn(repository, inside)]))
  const commit = /^# branch\.oid ([\da-f]+)$/.exec(fields[0] ?? '')?.[1]
  return commit === undefined ? undefined : { commit, modified: fields.some((field) => !field.startsWith('# ')) }
}

/** The file with the ignore rules that only this clone has. */
export function excludeFileOf(repository: string): string {
  return resolve(
    repository,
    askGit(repository, ['rev-parse', '--git-path', 'info/exclude']).trim() || '.git/info/exclude',
  )
}

/** The command that takes files or directories out of the index, and leaves them on the disk. */
export function untrackCommand(repository: string, paths: readonly string[]): string {
  const names = paths.map((path) => relative(repository, path))
  const literal = names.some((name) => /^:|[\\*?[]/.test(name)) ? ['--literal-pathspecs'] : []
  return ['git', '-C', repository, ...literal, 'rm', '-rf', '--cached', '--', ...names].map(quoteIfNeeded).join(' ')
}

/**
 * The values of the attribute `filter` that mean no encryption: no filter, or one that only stores a file elsewhere.
 */
const plainFilters = new Set(['unspecified', 'unset', 'set', 'lfs', 'annex', 'fat', 'media'])

/** The arguments that list the index. Without the empty `core.fsmonitor`, Git would start its file system monitor. */
const listIndexArgs = ['-c', 'core.fsmonitor=', '--literal-pathspecs', 'ls-files', '-z', '--cached']

function askGit(repository: string, args: readonly string[], names: readonly string[] = []): string {
  const input = names.map((name) => `${name}\0`).join('')
  const { status, stdout } = spawnSync('git', args, { ...optionsIn(repository), input })
  return status === 0 ? stdout : ''
}

function optionsIn(repository: string) {
  // In a hook of Git, these variables describe the repository of that hook, with relative paths.
  const isOfHook = (name: string): boolean => /^GIT_(DIR|WORK_TREE|INDEX_FILE|\w+_PATHSPECS)$/.test(name)
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !isOfHook(name)))
  return { cwd: repository, env, encoding: 'utf8', timeout: 10_000, maxBuffer: 64 * 2 ** 20 } as const
}

/** Makes the paths relative to the repository. The `./` keeps Git from reading a leading colon as pathspec magic. */
function namesIn(repository: string, paths: readonly string[]): string[] {
  return paths.map((path) => `./${relative(repository, path)}`)
}

function fieldsOf(output: string): string[] {
  return output.split('\0').slice(0, -1)
}
