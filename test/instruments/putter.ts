import { setTimeout as sleep } from 'node:timers/promises'

import { valueOf } from './history.ts'
import { oneOf } from './keys.ts'
import { ask } from './recording.ts'
import type { Recording, Target } from './recording.ts'
import { seededRandom } from './seeded.ts'

const putEveryMs = 100

export interface Putter {
  client: string
  target: Target
  /** All putters share the counters, so that all values are different. */
  registers: { key: string; begun: number }[]
  seed: number
}

/**
 * Writes on one endpoint without regard to other writers. A put is never repeated: if the first attempt arrived late, it would
 * overwrite newer values and count as two writes.
 */
export async function keepPutting(recording: Recording, putter: Putter): Promise<void> {
  const { client, target, registers } = putter
  const { history, nowMs } = recording
  const random = seededRandom(putter.seed)
  while (!recording.stopping && recording.targets.includes(target)) {
    const register = oneOf(registers, random)
    if (register !== undefined) {
      const { key } = register
      const seq = ++register.begun
      const beginMs = nowMs()
      const answer = await ask(recording, target, (api) => api.put(key, valueOf(key, seq), recording.attemptMs))
      const put = { type: 'put', client, key, seq, endpoint: target.name, beginMs, endMs: nowMs() } as const
      if (answer instanceof Error) {
        const { perhaps, message } = answer
        history.push({ ...put, outcome: 'failed', perhaps, error: `${target.name}: ${message}` })
      } else history.push({ ...put, outcome: 'acknowledged', revision: answer.revision })
    }
    // All putters write at the same moments, so that their writes collide.
    const everyMs = putEveryMs / recording.rate
    await sleep(Math.ceil(everyMs - (nowMs() % everyMs)))
  }
}
