// V8 stops using its cache of compiled code after any change of a flag, so call these only for large data.
import { setFlagsFromString } from 'node:v8'

/**
 * For a run that holds very many objects. V8 lets a heap grow to four times what is in use before it collects the
 * garbage. From this call on, it collects early, which costs processor time.
 */
export function keepHeapSmall(): void {
  collectOldGarbageEarly()
  setFlagsFromString('--semi-space-growth-factor=1')
}

/** The cheap part of `keepHeapSmall`: it leaves room for short-lived objects. */
export function collectOldGarbageEarly(): void {
  setFlagsFromString('--heap-growing-percent=25')
}
