import { setTimeout as sleep } from 'node:timers/promises'

import { CallError } from './grpc.ts'
import { seqOf, valueOf } from './history.ts'
import { chainKeys, onceKey, oneOf } from './keys.ts'
import { ask } from './recording.ts'
import type { Recording, Target } from './recording.ts'
import { seededRandom } from './seeded.ts'

const writeEveryMs = 20

export interface Writer {
  number: number
  prefix: string
  seed: number
  timeoutMs: number
}

/** Makes one write after the other, on keys that only this writer changes. */
export async function keepWriting(recording: Recording, writer: Writer): Promise<void> {
  const { number, prefix, seed } = writer
  const { nowMs } = recording
  const random = seededRandom(seed)
  const chains = chainKeys(prefix, number).map((key): Key => ({ key, begun: 0, modRevision: 0 }))
  for (let count = 1; !recording.stopping; count++) {
    const nextMs = nowMs() + writeEveryMs / recording.rate
    const chain = random() < 0.5 ? oneOf(chains, random) : undefined
    await write(recording, writer, chain ?? { key: onceKey(prefix, number, count), begun: 0, modRevision: 0 })
    if (chain === undefined) remember(recording.lately, onceKey(prefix, number, count))
    await sleep(Math.max(1, nextMs - nowMs()))
  }
}

/** The state of a key: the number of writes that began, and its last known revision. */
interface Key {
  key: string
  begun: number
  modRevision: number
}

/** Tries the next endpoint after each error, until one acknowledges or the time is over. */
async function write(recording: Recording, writer: Writer, key: Key): Promise<void> {
  const { history, nowMs } = recording
  const beginMs = nowMs()
  const begun = { type: 'write', client: `writer${writer.number}`, key: key.key, seq: ++key.begun, beginMs } as const
  let perhaps = false
  let error = ''
  let endpoint = ''
  while (nowMs() - beginMs < writer.timeoutMs) {
    for (const target of inOrder(recording.targets, writer.number, nowMs())) {
      const timeoutMs = Math.min(recording.attemptMs, beginMs + writer.timeoutMs - nowMs())
      // A shorter attempt would probably end with an unknown result.
      if (timeoutMs < 100) break
      endpoint = target.name
      const revision = await putOnTop(recording, target, key, begun.client, timeoutMs)
      if (typeof revision === 'number') {
        history.push({ ...begun, endpoint, endMs: nowMs(), outcome: 'acknowledged', revision })
        return
      }
      perhaps ||= revision.perhaps
      error = `${endpoint}: ${revision.message}`
    }
    await sleep(50)
  }
  history.push({ ...begun, endpoint, endMs: nowMs(), outcome: 'failed', perhaps, error })
}

/**
 * Writes only if the key still has its last known revision. So a late copy of an earlier attempt cannot overwrite a newer value, and a
 * second attempt detects the first. Returns the revision of the write.
 */
async function putOnTop(
  recording: Recording,
  target: Target,
  key: Key,
  client: string,
  timeoutMs: number,
): Promise<number | CallError> {
  const { history, nowMs } = recording
  const value = valueOf(key.key, key.begun)
  for (;;) {
    const beginMs = nowMs()
    const answer = await ask(recording, target, (api) => api.putAfter(key.key, value, key.modRevision, timeoutMs))
    if (answer instanceof Error) return answer
    const { done, found: stored, revision } = answer
    const expected = key.modRevision
    key.modRevision = done ? revision : (stored?.modRevision ?? 0)
    if (done || stored?.value === value) return key.modRevision
    // The key has changed: either an earlier attempt arrived late, or data was lost. `judge` decides which.
    const read = { type: 'read', client, key: key.key, endpoint: target.name, beginMs, endMs: nowMs() } as const
    const seq = stored ? seqOf(key.key, stored.value) : 0
    history.push({ ...read, outcome: 'answered', seq, modRevision: key.modRevision, revision })
    // The next attempt would have the same result.
    if (key.modRevision === expected)
      return new CallError('the read and the comparison returned different revisions', false)
  }
}

/** Begins with the endpoint of this writer, and puts endpoints that have just failed last. */
function inOrder(targets: Target[], writer: number, nowMs: number): Target[] {
  const home = writer % targets.length
  const rotated = [...targets.slice(home), ...targets.slice(0, home)]
  return rotated.toSorted((a, b) => Number(a.avoidUntilMs > nowMs) - Number(b.avoidUntilMs > nowMs))
}

function remember(lately: string[], key: string): void {
  lately.push(key)
  if (lately.length > 100) lately.shift()
}
