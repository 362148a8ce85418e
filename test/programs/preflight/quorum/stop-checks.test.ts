import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

import { beforeAll, describe, expect, test } from 'vitest'

import { exitCode } from '#base/errors.ts'
import {
  ending,
  obeying,
  removing,
  resetWithLostMember,
  stopping,
  type Trial,
} from '../../../simulation/stops/commands.ts'
import type { Outcomes } from '../../../simulation/stops/run-trials.ts'

let results: { outcomes: Record<string, Outcomes>; lockedOut: Record<string, number> }

beforeAll(async () => {
  const program = join(import.meta.dirname, '../../../simulation/stops/main.ts')
  results = JSON.parse((await promisify(execFile)(process.execPath, [program])).stdout) as typeof results
})

const refused = { stopped: 0, exitCode: exitCode.refused, namesCheck: true }
const done = { stopped: expect.toSatisfy((count: number) => count > 0) as number, exitCode: exitCode.done }

function callsIn(table: Record<string, Trial[]>): string[] {
  return Object.values(table).flatMap((trials) => trials.map(({ call }) => call))
}

describe('a check that is added to stopChecks', () => {
  test.each(callsIn(obeying))('refuses %s before each stop, and consent overrides it only if it says so', (call) => {
    expect(results.outcomes[call]).toMatchObject({
      firm: refused,
      firmWithoutConsent: { ...refused, asksForDowntime: false },
      late: { stopped: 1 },
      postponed: call === resetWithLostMember.call ? done : refused,
      withoutConsent: { ...refused, asksForDowntime: true },
      withConsent: done,
    })
  })

  test.each(callsIn(stopping))('refuses %s, but consent always overrides it', (call) => {
    const asks = { ...refused, asksForDowntime: true }
    expect(results.outcomes[call]).toMatchObject({ firmWithoutConsent: asks, withoutConsent: asks, firm: done })
  })

  test.each(callsIn(removing))('refuses %s, unless consent overrides it', (call) => {
    expect(results.outcomes[call]).toMatchObject({ firm: refused, withoutConsent: done })
  })

  test.each(callsIn(ending))('does not apply to %s', (call) => {
    expect(results.outcomes[call]).toMatchObject({ firm: done })
  })
})

test('with consent, the reset of the password costs the quorum, as a lost member cannot be replaced before it', () => {
  expect(results.lockedOut).toEqual({
    'member replace node3': expect.toSatisfy((code) => code !== exitCode.done) as number,
    'auth enable --reset-root': exitCode.refused,
    'auth enable --reset-root --allow-downtime': exitCode.done,
  })
})
