import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

/** V8 stops using its cache of compiled code after any change of a flag, so only a run with a large heap gets them. */
const largeHeapBytes = 80 * 2 ** 20
const enoughForNewObjectsBytes = 16 * 2 ** 20
const lookEveryMs = 250

/**
 * V8 lets a heap grow to four times what is in use before it collects the garbage, and gives 64 MiB to new objects.
 * This makes it collect earlier once the heap is large, which costs processor time.
 */
export function keepHeapSmall(): void {
  let flags = ''
  setInterval(() => {
    const spaces = getHeapSpaceStatistics()
    if (flags === '' && spaces.reduce((sum, { space_size }) => sum + space_size, 0) < largeHeapBytes) return
    // The space for new objects shrinks in a pause. If it could not grow again, later work would take twice as long.
    const mayGrow = spaces.some(
      (space) => space.space_name === 'new_space' && space.space_size < enoughForNewObjectsBytes,
    )
    const wanted = `--heap-growing-percent=25 --semi-space-growth-factor=${mayGrow ? 2 : 1}`
    if (wanted !== flags) setFlagsFromString((flags = wanted))
  }, lookEveryMs).unref()
}
