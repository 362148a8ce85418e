import { expect } from 'vitest'

import type { NodeName } from '../../lab/lab.ts'
import { lockIsFree } from '../kill/leftovers.ts'

/** A host keeps the lock of a killed run for a moment, and until then skips each start of a member that the run has stopped. */
export async function untilUnlocked(hosts: readonly NodeName[]): Promise<void> {
  await Promise.all(hosts.map((host) => expect.poll(() => lockIsFree(host), { timeout: 30_000 }).toBe(true)))
}
