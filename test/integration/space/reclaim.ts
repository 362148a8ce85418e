import { expect } from 'vitest'

import type { SpaceJson } from '#features/space/report.ts'
import type { Run } from '../../instruments/run-cli.ts'
import type { NodeName } from '../../lab/lab.ts'
import { eventText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

export const hosts: NodeName[] = ['node1', 'node2', 'node3']
export const settings = { 'quota-backend-bytes': '32MiB' } as const
export const timeout = 240_000

export async function readSpace(site: Site, ...flags: string[]): Promise<SpaceJson> {
  return JSON.parse((await site.run(['space', ...flags])).stdout) as SpaceJson
}

export async function reclaim(site: Site, code: number, ...flags: string[]): Promise<Run> {
  const run = await site.run(['space --reclaim', ...flags], { timeoutMs: timeout })
  expect(run.code, eventText(run)).toBe(code)
  return run
}

export async function expectSmall(site: Site): Promise<void> {
  const { members, silent } = await readSpace(site)
  expect(silent).toEqual([])
  for (const { name, sizeBytes } of members) expect(sizeBytes, name).toBeLessThan(9e6)
}
