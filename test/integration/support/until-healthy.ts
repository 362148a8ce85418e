import { setTimeout as sleep } from 'node:timers/promises'

import type { NodeName } from '../../lab/lab.ts'
import { expectHealthy } from './cluster.ts'

/** Errors of the check are reported only if it never succeeds. */
export async function untilHealthy(isHealthy: () => Promise<boolean>): Promise<void> {
  const deadline = Date.now() + 30_000
  for (;;) {
    const last = await isHealthy().catch((error: unknown) => error)
    if (last === true) return
    if (Date.now() > deadline) throw new Error('not healthy within 30 s', { cause: last })
    await sleep(200)
  }
}

/** Waits until this host finds every member healthy. */
export function untilAllHealthy(host: NodeName): Promise<void> {
  return untilHealthy(() => expectHealthy(host).then(() => true))
}
