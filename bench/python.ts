import { existsSync } from 'node:fs'
import { join } from 'node:path'

import { cache } from '../test/lab/folders.ts'
import { mustRun } from '../test/lab/process.ts'

/**
 * Installs the newest releases of the tools that are written in Python, in a permanent virtualenv. Returns the directory of its
 * programs.
 */
export async function installPeers(): Promise<{ bin: string; versions: Record<string, string> }> {
  const folder = join(cache, 'bench-python')
  const bin = join(folder, 'bin')
  if (!existsSync(join(bin, 'pip'))) await mustRun('python3', ['-m', 'venv', folder])
  await mustRun(join(bin, 'pip'), ['install', '--quiet', '--upgrade', ...packages], { timeoutMs: 900_000 })
  const listed = JSON.parse(await mustRun(join(bin, 'pip'), ['list', '--format=json'])) as Package[]
  const versions = listed.filter(({ name }) => packages.includes(name)).map(({ name, version }) => [name, version])
  return { bin, versions: Object.fromEntries(versions) as Record<string, string> }
}

const packages = ['ansible-core', 'mitogen', 'pyinfra']

interface Package {
  name: string
  version: string
}
