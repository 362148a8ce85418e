import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

import { onTerminal } from '../../instruments/on-terminal.ts'
import { stateFiles } from '../../lab/lab.ts'
import { run, type Ran } from '../../lab/process.ts'
import type { Site } from '../support/site.ts'

/** A user with a home directory and a shell in the directory of an inventory. */
export interface Reader {
  folder: string
  /** A directory on the PATH. */
  bin: string
  /** Creates the home directory. The lab must be running. */
  moveIn(): void
  /** With `answers`, the line runs on a terminal, and `stdout` is its screen. */
  type(line: string, answers?: readonly string[]): Promise<Ran>
}

export async function typeLine(
  line: string,
  shellContext: { cwd: string; env: Record<string, string | undefined> },
  answers?: readonly string[],
): Promise<Ran> {
  if (answers === undefined) return run('/bin/sh', ['-c', line], { ...shellContext, timeoutMs: 180_000 })
  const terminal = onTerminal(line, { ...shellContext, answers })
  return { code: await terminal.ended, stdout: terminal.screen(), stderr: '' }
}

const program = fileURLToPath(import.meta.resolve('../../../bin/etcd-deploy.js'))

export function readerAt({ folder }: Pick<Site, 'folder'>): Reader {
  const home = join(folder, 'home')
  const bin = join(home, 'bin')
  /** These programs are only used if the machine lacks them. */
  const standIns = join(home, 'stand-ins')
  const env = {
    HOME: home,
    PATH: `${bin}:${process.env['PATH']}:${standIns}`,
    XDG_STATE_HOME: undefined,
    XDG_CACHE_HOME: undefined,
    SSH_AUTH_SOCK: undefined,
  }
  return {
    folder,
    bin,
    moveIn: () => {
      for (const made of [join(home, '.ssh'), bin, standIns]) mkdirSync(made, { recursive: true, mode: 0o700 })
      copyFileSync(stateFiles.key, join(home, '.ssh/id_ed25519'))
      copyFileSync(stateFiles.knownHosts, join(home, '.ssh/known_hosts'))
      writeFileSync(join(bin, 'etcd-deploy'), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, {
        mode: 0o755,
      })
      // If jq is missing, the test only checks that there is some input.
      writeFileSync(join(standIns, 'jq'), '#!/bin/sh\nexec grep .\n', { mode: 0o755 })
    },
    type: (line, answers) => typeLine(line, { cwd: folder, env }, answers),
  }
}
