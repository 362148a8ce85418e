import { execFileSync } from 'node:child_process'

/** Runs Git in a directory, without the settings of this machine's user. */
export function git(folder: string, ...args: string[]): string {
  const env = { ...process.env, GIT_CONFIG_GLOBAL: '/dev/null', XDG_CONFIG_HOME: '/dev/null' }
  const settings = ['-c', 'core.quotePath=false', '-c', 'user.name=test', '-c', 'user.email=test@example.com']
  return execFileSync('git', [...settings, ...args], { cwd: folder, env, encoding: 'utf8', stdio: 'pipe' })
}

/** The files of `git add -An .`, without those named .gitignore. Runs `git init` first, which keeps a repository. */
export function addedByGit(folder: string): string[] {
  git(folder, 'init', '--quiet')
  const names = git(folder, 'add', '-An', '.').match(/(?<=^add ').*(?='$)/gm) ?? []
  return names.filter((name) => !name.endsWith('.gitignore')).toSorted()
}
