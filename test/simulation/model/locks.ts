import type { Fence } from '#host/host.ts'
import type { Machine } from './world.ts'

export interface HeldLock {
  fence: Fence
  /** Tells the holder that it has lost the lock. */
  lose(): void
}

/** The hosts' locks. They are no part of a state, as those of a killed controller are free at once. */
export const locks = new WeakMap<Machine, HeldLock>()
