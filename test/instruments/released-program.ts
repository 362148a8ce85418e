import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

import { folders } from '../lab/folders.ts'
import { run } from '../lab/process.ts'

/** The commit of each release. 0.1.0 has two: before and after it got backups and `adopt`. */
export const releases = {
  '0.1.0': '44f7c1b3',
  '0.1.0-backups': '5dedf8e5',
  '1.0.0': '169a8b24',
  '1.1.0': '70f5f020',
  '1.2.0': 'ea3565b5',
  '1.3.0': '7cb0582a',
  '1.4.0': 'a003220e',
} as const

export const lastRelease = releases['1.4.0']

const repository = fileURLToPath(new URL('../..', import.meta.url))

/** A clone without history (`git clone --depth 1`) lacks these commits. */
export async function hasReleasedCommits(): Promise<boolean> {
  const { code } = await run('git', ['cat-file', '-e', `${releases['0.1.0']}^{commit}`], { cwd: repository })
  return code === 0
}

/**
 * Builds a commit with the packages of its own lock file, and returns the `program` for `runEtcdDeploy`. The build
 * stays in the lab's cache, so only the first call needs the registry of npm.
 */
export async function buildReleasedProgram(commit: string): Promise<string> {
  const folder = join(folders.programs, commit)
  const program = join(folder, 'bin', 'etcd-deploy.js')
  if (existsSync(program)) return program

  mkdirSync(folders.programs, { recursive: true })
  const unfinished = mkdtempSync(`${folder}.unfinished-`)
  try {
    await succeed('git', ['archive', '--output', join(unfinished, 'source.tar'), commit], repository)
    await succeed('tar', ['-xf', 'source.tar'], unfinished)
    await succeed('npm', ['ci', '--ignore-scripts', '--include=dev', '--no-audit', '--prefer-offline'], unfinished)
    const bundle = existsSync(join(unfinished, 'bundle.ts')) ? 'bundle.ts' : 'packaging/bundle.ts'
    await succeed(process.execPath, [bundle], unfinished)
    // Only the bundle of the first release leaves out its libraries.
    const unneeded = ['source.tar', 'test', ...(commit === releases['0.1.0'] ? [] : ['node_modules'])]
    for (const name of unneeded) rmSync(join(unfinished, name), { recursive: true })
    // The other lab may have built the same commit meanwhile.
    if (!existsSync(program)) renameSync(unfinished, folder)
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
  return program
}

async function succeed(program: string, args: string[], cwd: string): Promise<void> {
  const { code, stdout, stderr } = await run(program, args, { cwd })
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} ended with ${code}:\n${stdout}${stderr}`)
}
