import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { cpus, release, totalmem } from 'node:os'

import { run } from '../lab/process.ts'

/** Returns the tested commit, with `-dirty` if files differ from it. */
export function commitNow(): Promise<string> {
  return outputOf('git', ['describe', '--always', '--dirty', '--exclude=*'])
}

/** Returns a hash of the shipped files. Changes of tests and docs do not affect it. */
export async function programNow(): Promise<string> {
  const parts = ['src', 'playbooks', 'bin', 'packaging', 'package-lock.json']
  const tree = await outputOf('git', ['ls-tree', 'HEAD', ...parts])
  const changed = await outputOf('git', ['diff', 'HEAD', '--', ...parts])
  const sum = createHash('sha256').update(`${tree}${changed}`).digest('hex').slice(0, 12)
  return changed === '' ? sum : `${sum}-dirty`
}

/** Whether `npm run package` has written `packages/` from the present program. */
export async function isPackaged(): Promise<boolean> {
  const packaged = await readFile(new URL('../../packages/.program', import.meta.url), 'utf8').catch(() => undefined)
  return packaged === (await programNow())
}

/** Describes the machine for generated pages. */
export async function machineLines(): Promise<string[]> {
  return [
    `Node ${process.versions.node}, Docker ${await outputOf('docker', ['version', '-f', '{{.Server.Version}}'])}`,
    `Linux ${release()}, ${cpus().length} processors, ${Math.round(totalmem() / 2 ** 30)} GiB`,
  ]
}

async function outputOf(program: string, args: string[]): Promise<string> {
  const { code, stdout } = await run(program, args)
  return code === 0 ? stdout.trim() : 'unknown'
}
