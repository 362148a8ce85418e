import { expect } from 'vitest'

import { newMoments, type Hit } from '../instruments/moments.ts'
import type { Run, RunOptions } from '../instruments/run-cli.ts'
import { eventText } from '../integration/support/run-events.ts'

/** No operation has nearly as many moments, so a chain of this length goes round in circles. */
const mostKills = 150

/**
 * Runs the command again and again, and kills it each time at its first moment that was not hit yet, until a run ends by itself. So it
 * also ends for a command that starts from the beginning each time. Adds each moment to `moments`.
 */
export async function runChain(
  run: (options: Partial<RunOptions>) => Promise<Run>,
  { moments, ...which }: Hit,
): Promise<void> {
  for (;;) {
    const hit = { moments: [...moments], ...which }
    const ended = await run({ killExcept: hit })
    const [moment] = ended.events.map(newMoments(hit)).filter((name) => name !== undefined)
    expect(ended.signal, `the next moment is ${moment}\n${eventText(ended)}`).toBe(
      moment === undefined ? null : 'SIGKILL',
    )
    if (moment === undefined) return
    moments.push(moment)
    expect(moments.length, 'the chain makes no progress').toBeLessThan(mostKills)
  }
}

/** If the events of changes had other names, a chain would pass without a kill. */
export function expectChangesHit(moments: readonly string[]): void {
  const during = moments.filter((moment) => moment.startsWith('during '))
  expect(during, 'the changes during which a run was killed').not.toEqual([])
}
