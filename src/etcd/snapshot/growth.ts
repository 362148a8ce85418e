/** Shares a growing file's size with another thread. The number is twice the size, plus 1 once the file is complete. */
export function newGrowth(): BigInt64Array {
  return new BigInt64Array(new SharedArrayBuffer(8))
}

export function setSize(growth: BigInt64Array, sizeBytes: number, isComplete = false): void {
  Atomics.store(growth, 0, BigInt(2 * sizeBytes + Number(isComplete)))
  // Wake the reader only at the end. Until then it polls, which is cheaper than a wake-up for each packet.
  if (isComplete) Atomics.notify(growth, 0)
}

/** Blocks its thread until the file is complete. */
export function* sizesOf(growth: BigInt64Array): Generator<number> {
  for (;;) {
    const value = Atomics.load(growth, 0)
    yield Number(value / 2n)
    if (value % 2n === 1n) return
    Atomics.wait(growth, 0, value, 20)
  }
}
