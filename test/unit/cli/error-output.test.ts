import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'

import { snapshotSave } from '#features/backups/snapshot/save.ts'
import { plan } from '#features/cluster/plan.ts'
import { up } from '#features/cluster/up.ts'
import { status } from '#features/status/command.ts'
import type { CommonOptions } from '#session/options.ts'

const missing = '/nowhere/inventory.ts'
let output: { stdout: string; stderr: string }

beforeEach(() => {
  output = { stdout: '', stderr: '' }
  for (const stream of ['stdout', 'stderr'] as const)
    vi.spyOn(process[stream], 'write').mockImplementation((text) => {
      output[stream] += String(text)
      return true
    })
})
afterEach(() => vi.restoreAllMocks())

describe.each<[string, (options: CommonOptions) => Promise<number>, 'one object' | 'events']>([
  ['up', up, 'events'],
  ['plan', plan, 'events'],
  ['status', status, 'one object'],
  ['snapshot save', (options) => snapshotSave('backup.db', options), 'one object'],
])('%s after a failure', (_, run, stdout) => {
  test('prints the error once, on stdout, with --json', async () => {
    expect(await run({ inventory: missing, json: true })).toBe(2)
    const lines = output.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { type: string })
    expect(lines.filter(({ type }) => type === 'error')).toMatchObject([
      { v: 1, error: { message: expect.stringContaining(missing), exitCode: 2 } },
    ])
    if (stdout === 'one object') expect(lines).toHaveLength(1)
    expect(output.stderr).not.toContain(missing)
  })

  test('prints the error only on stderr without --json', async () => {
    expect(await run({ inventory: missing })).toBe(2)
    expect(output.stderr.split(missing)).toHaveLength(2)
    expect(output.stdout).toBe('')
  })
})
