import { globSync } from 'node:fs'
import { join, normalize } from 'node:path'

import { run, type Ran } from '../lab/process.ts'
import { unpackedPackages } from '../lab/releases/unpacked.ts'
import { architecture } from '../lab/releases/versions.ts'
import { foldersOfNested } from './shell-scripts.ts'

/**
 * Checks scripts together with the files that they source, because these share variables. Returns the reason if shellcheck is not
 * available.
 */
export async function shellcheck(scripts: readonly string[]): Promise<Ran | { reason: string }> {
  const lookup = await findProgram()
  if ('reason' in lookup) return lookup
  // shellcheck looks for a file that a sourced file sources only beside the first script.
  const path = ['SCRIPTDIR', ...foldersOfNested(scripts)].join(':')
  const args = ['--check-sourced', '--format=gcc', `--source-path=${path}`, ...scripts]
  const ended = await run(lookup.program, args, { env: lookup.env })
  return { ...ended, stdout: onceEach(ended.stdout) }
}

/** Uses the shellcheck on the PATH, or else Debian's package. */
async function findProgram(): Promise<{ program: string; env: Record<string, string> } | { reason: string }> {
  const installed = await run('shellcheck', ['--version'])
  if (installed.code === 0) return { program: 'shellcheck', env: {} }
  const packages = ['shellcheck', 'libffi8', 'libgmp10'].map((name) => `${name}:${architecture}`)
  const unpacked = await unpackedPackages('shellcheck', packages)
  if ('reason' in unpacked) return unpacked
  const program = join(unpacked.folder, 'usr/bin/shellcheck')
  const env = { LD_LIBRARY_PATH: globSync(join(unpacked.folder, 'usr/lib/*-linux-gnu')).join(':') }
  const { code, stderr } = await run(program, ['--version'], { env })
  return code === 0 ? { program, env } : { reason: stderr.trim() }
}

/** Removes repeated messages, because shellcheck reports an error in a sourced file for each script. */
function onceEach(stdout: string): string {
  const lines = stdout.split('\n').map((line) => line.replace(/^[^:]+/, (path) => normalize(path)))
  return [...new Set(lines)].join('\n')
}
