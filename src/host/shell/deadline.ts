/** A time limit that pauses while the user answers a question. */
export interface Deadline {
  signal: AbortSignal
  whileAsking<T>(ask: () => Promise<T>): Promise<T>
  clear(): void
}

export function deadline(timeoutMs: number, expired: () => Error): Deadline {
  const controller = new AbortController()
  let remainingMs = timeoutMs
  let startedMs = performance.now()
  const expire = (): void => controller.abort(expired())
  let timer = setTimeout(expire, remainingMs)
  return {
    signal: controller.signal,
    async whileAsking(ask) {
      clearTimeout(timer)
      remainingMs -= performance.now() - startedMs
      try {
        return await ask()
      } finally {
        startedMs = performance.now()
        timer = setTimeout(expire, remainingMs)
      }
    },
    clear: () => clearTimeout(timer),
  }
}
