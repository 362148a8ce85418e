// The entry of the bundle. It has what concerns the whole process, as tests call `main` many times in one.
export { main } from './main.ts'

/** A shorter run has no large heap, and need not load that code. */
const shortRunMs = 250

setTimeout(() => void import('#base/small-heap.ts').then(({ keepHeapSmall }) => keepHeapSmall()), shortRunMs).unref()
