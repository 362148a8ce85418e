import { expect } from 'vitest'

import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import type { Site } from './site.ts'

/** Writes the files of a client into the directory of its name, after which `status` assumes that it has them. */
export async function exportClient(site: Site, name: string): Promise<void> {
  const args = ['certs', 'export', name, '--format', 'pem', '-i', site.file]
  const run = await runEtcdDeploy(args, { cwd: site.folder, env: site.env, timeoutMs: 30_000 })
  expect(run.code, run.stderr).toBe(0)
}
