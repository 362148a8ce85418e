import { setFlagsFromString } from 'node:v8'

/**
 * For a run that holds very many objects. V8 lets a heap grow to four times what is in use before it collects the
 * garbage. From this call on, it collects early, which costs processor time.
 */
export function keepHeapSmall(): void {
  setFlagsFromString('--heap-growing-percent=25')
  setFlagsFromString('--semi-space-growth-factor=1')
}
