/** Limits the number of calls in flight, and begins no further one after a failure. A waiting call takes no memory. */
export async function inParallel<T, R>(all: Iterable<T>, call: (each: T) => Promise<R>, atOnce = 64): Promise<R[]> {
  const items = [...all]
  const results = Array.from<R>({ length: items.length })
  // A loop that throws closes this iterator, which ends the other loops too.
  const waiting = items.values().map((item, index) => ({ item, index }))
  const work = async (): Promise<void> => {
    for (const { item, index } of waiting) results[index] = await call(item)
  }
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, work))
  return results
}
