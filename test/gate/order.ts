import { run } from '../lab/process.ts'

/**
 * Orders the files for a run that may not reach its end: first those that have changed, then the tests of changed directories, then the
 * others. Each part begins at a place that depends on `turn`, so that every file is reached by some commit.
 */
export function inOrder(files: readonly string[], changed: readonly string[], turn: number): string[] {
  const subjects = new Set(changed.map(subjectOf))
  const rank = (file: string): number => (changed.includes(file) ? 0 : subjects.has(subjectOf(file)) ? 1 : 2)
  const start = turn % Math.max(1, files.length)
  return [...files.slice(start), ...files.slice(0, start)].toSorted((a, b) => rank(a) - rank(b))
}

/** The files that changed during the last day before the newest commit, because a fresh clone does not know what was tested before. */
export async function recentlyChanged(): Promise<string[]> {
  const { stdout: newest } = await run('git', ['log', '-1', '--format=%ct'])
  const since = Number(newest) - 24 * 3600
  const { stdout } = await run('git', ['log', `--since=${since}`, '--name-only', '--format='])
  return [...new Set(stdout.split('\n'))].filter((path) => path !== '')
}

/** A number that differs from commit to commit. It is 0 outside a Git repository. */
export async function turnOfCommit(): Promise<number> {
  const { stdout } = await run('git', ['rev-parse', 'HEAD'])
  return Number.parseInt(stdout.slice(0, 8), 16) || 0
}

/** A directory of tests has the name of the directory of its source. */
function subjectOf(path: string): string | undefined {
  return /^(?:src\/features|src|test\/integration)\/([^/]+)\//.exec(path)?.[1] ?? path
}
