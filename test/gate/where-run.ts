import { createHash } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { cpus, release, totalmem } from 'node:os'
import { join, relative } from 'node:path'

import { run } from '../lab/process.ts'

const repository = join(import.meta.dirname, '../..')

/** Returns the tested commit, with `-dirty` if other files than the record of results differ from it. */
export async function readTestedCommit(): Promise<string> {
  const changed = await readOutput('git', ['status', '--porcelain', '--', ':(top,exclude)test/results/latest.jsonl'])
  return `${await headCommit()}${changed === '' ? '' : '-dirty'}`
}

export function headCommit(): Promise<string> {
  return readOutput('git', ['rev-parse', '--short=8', 'HEAD'])
}

const sourcePaths = [
  'src',
  'playbooks',
  'bin',
  'packaging',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.build.json',
]

/** Lists the commits that have changed the product since one of `readTestedCommit`. */
export async function sourceChangesSince(commit: string): Promise<string[]> {
  const range = `${commit.replace('-dirty', '')}..`
  const log = await readOutput('git', ['-C', repository, 'log', '--format=%h %s', range, '--', ...sourcePaths])
  return (log || 'uncommitted changes').split('\n')
}

/** Returns a hash of the files that the product is built from, committed or not. Tests and docs do not affect it. */
export function sourceHash(root = repository): string {
  const patterns = sourcePaths.flatMap((path) => [path, `${path}/**/*`])
  const files = globSync(patterns, { cwd: root, withFileTypes: true }).filter((entry) => entry.isFile())
  return hashOfFiles(
    files.map(({ parentPath, name }) => relative(root, join(parentPath, name))),
    root,
  )
}

export function hashOfFiles(paths: readonly string[], root = repository): string {
  const hash = createHash('sha256')
  for (const path of paths.toSorted()) hash.update(`\0${path}\0`).update(readFileSync(join(root, path)))
  return hash.digest('hex').slice(0, 12)
}

/** Whether `npm run package` has written `packages/` from the present program. */
export async function isPackaged(): Promise<boolean> {
  const packaged = await readFile(new URL('../../packages/.program', import.meta.url), 'utf8').catch(() => undefined)
  return packaged === sourceHash()
}

/** Describes the machine for generated pages. */
export async function machineLines(): Promise<string[]> {
  return [
    `Node ${process.versions.node}, Docker ${await readOutput('docker', ['version', '-f', '{{.Server.Version}}'])}`,
    `Linux ${release()}, ${cpus().length} processors, ${Math.round(totalmem() / 2 ** 30)} GiB`,
  ]
}

async function readOutput(program: string, args: string[]): Promise<string> {
  const { code, stdout } = await run(program, args)
  return code === 0 ? stdout.trim() : 'unknown'
}
