import { setTimeout as sleep } from 'node:timers/promises'

/** Waits, or throws the signal's own reason, which Node's timer would wrap in an `AbortError`. */
export function wait(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(ms, undefined, { signal }).catch(() => signal.throwIfAborted())
}
