import pLimit from 'p-limit'

/** Limits the number of calls in flight, and begins no further one after a failure. */
export function inParallel<T, R>(all: Iterable<T>, call: (each: T) => Promise<R>, atOnce = 64): Promise<R[]> {
  const limit = pLimit(atOnce)
  return limit.map(all, call).finally(() => limit.clearQueue())
}
