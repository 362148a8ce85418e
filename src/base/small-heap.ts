import { setFlagsFromString } from 'node:v8'

/** V8 stops using its cache of compiled code after any change of a flag, which matters only to short runs. */
const longRunMs = 3000

/**
 * V8 lets a heap grow to four times what is in use before it collects the garbage, and gives 64 MiB to new objects.
 * Once a run has lasted some seconds, this makes it collect early instead, which costs processor time.
 */
export function keepHeapSmallInLongRun(): void {
  setTimeout(() => {
    setFlagsFromString('--heap-growing-percent=25')
    setFlagsFromString('--semi-space-growth-factor=1')
  }, longRunMs).unref()
}
