import { expect } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import type { Site } from '../support/site.ts'

export async function statusOf(site: Site, exitCode: number): Promise<ClusterStatus> {
  const { code, stdout, stderr } = await site.run('status')
  expect(code, stdout + stderr).toBe(exitCode)
  return JSON.parse(stdout.split('\n').find((line) => line.includes('"type":"status"')) ?? '') as ClusterStatus
}

/** What a person reads. */
export async function textOf({ file, env }: Site, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await runEtcdDeploy([...args, '-i', file], { env, timeoutMs: 150_000 })
  console.log(args.join(' '), '\n' + stdout + stderr)
  return stdout + stderr
}
