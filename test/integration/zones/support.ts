import { expect } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import type { Site } from '../support/site.ts'

export async function statusOf(site: Site, exitCode: number): Promise<ClusterStatus> {
  const { code, stdout, stderr } = await site.run('status')
  expect(code, stdout + stderr).toBe(exitCode)
  return JSON.parse(stdout.split('\n').find((line) => line.includes('"type":"status"')) ?? '') as ClusterStatus
}

/** Returns what a person reads, and expects the exit code. */
export async function textOf({ file, env }: Site, exitCode: number, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runEtcdDeploy([...args, '-i', file], { env, timeoutMs: 150_000 })
  expect(code, stdout + stderr).toBe(exitCode)
  return stdout + stderr
}
