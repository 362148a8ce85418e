import { expect } from 'vitest'

import type { CheckJson } from '#features/check/model.ts'
import type { Site } from '../support/site.ts'

/** The disk of the test machine may be slow itself, so both verdicts are accepted. */
export async function check(site: Site, ...args: string[]): Promise<CheckJson & { stderr: string }> {
  const { code, stdout, stderr } = await site.run(['check', ...args], { timeoutMs: 240_000 })
  const result = JSON.parse(stdout) as CheckJson
  expect(code, stdout).toBe(result.suits ? 0 : 4)
  return { ...result, stderr }
}

/** The finding about node2 while its disk is throttled. */
export const limited: unknown = expect.objectContaining({
  host: 'node2',
  code: 'disk-slow',
  message: expect.stringContaining('a cgroup limits'),
})
