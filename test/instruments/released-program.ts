import { existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

import { run } from '../lab/process.ts'

/** These commits count as releases, and everything made for them must still work. */
export const releasedCommits = [
  '44f7c1b',
  '5dedf8e5',
  '169a8b24',
  '70f5f020',
  'ea3565b5',
  '7cb0582a',
  'a003220e',
] as const
export type ReleasedCommit = (typeof releasedCommits)[number]

const repository = fileURLToPath(new URL('../..', import.meta.url))

export interface ReleasedSource {
  folder: string
  remove(): void
}

export interface ReleasedProgram extends ReleasedSource {
  /** The `program` for `runEtcdDeploy`. */
  program: string
}

/** A clone without history (`git clone --depth 1`) lacks these commits. */
export async function hasReleasedCommits(): Promise<boolean> {
  const { code } = await run('git', ['cat-file', '-e', `${releasedCommits[0]}^{commit}`], { cwd: repository })
  return code === 0
}

/** Unpacks the commit from the git history, with the packages of this clone. */
export async function releasedSource(commit: ReleasedCommit): Promise<ReleasedSource> {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-released-'))
  const archive = join(folder, 'source.tar')
  await succeed('git', ['archive', '--output', archive, commit], repository)
  await succeed('tar', ['-xf', archive], folder)
  symlinkSync(join(repository, 'node_modules'), join(folder, 'node_modules'))
  return { folder, remove: () => rmSync(folder, { recursive: true, force: true }) }
}

export async function buildReleasedProgram(commit: ReleasedCommit): Promise<ReleasedProgram> {
  const source = await releasedSource(commit)
  const bundle = existsSync(join(source.folder, 'bundle.ts')) ? 'bundle.ts' : 'packaging/bundle.ts'
  await succeed(process.execPath, [bundle], source.folder)
  const program = join(source.folder, 'bin', 'etcd-deploy.js')
  if (!existsSync(program)) throw new Error(`${commit} has no ${program}`)
  return { ...source, program }
}

async function succeed(program: string, args: string[], cwd: string): Promise<void> {
  const { code, stdout, stderr } = await run(program, args, { cwd })
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} ended with ${code}:\n${stdout}${stderr}`)
}
