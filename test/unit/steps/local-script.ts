import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { quote } from '#base/quote.ts'
import type { Script } from '#host/host.ts'
import { runBlocks } from '#host/shell/run.ts'
import { localShell, runOptions } from '../host/local-shell.ts'

/** Runs the script of a change in a local shell, in the same way as on a host: `set -eu`, C locale, arguments, installed files. */
export async function runHere(
  script: Script,
  programs = '',
): Promise<{ code: number; stdout: string; stderr: string }> {
  const path = programs === '' ? '' : `PATH=${quote(programs)}:$PATH\n`
  const { blocks, stderr } = await runBlocks(localShell(), [{ ...script, text: path + script.text }], runOptions())
  return { code: -1, stdout: '', ...blocks[0], stderr }
}

export async function temporaryFolder(finished: (remove: () => Promise<void>) => void): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'etcd-deploy-script-'))
  finished(() => rm(folder, { recursive: true, force: true }))
  return folder
}

/** Writes shell scripts that replace programs of a host. */
export async function putPrograms(folder: string, programs: Record<string, string>): Promise<void> {
  for (const [name, text] of Object.entries(programs)) {
    await writeFile(join(folder, name), `#!/bin/sh\n${text}\n`)
    await chmod(join(folder, name), 0o755)
  }
}
