import type { Emit } from './events.ts'

/** Receives the bytes that are done, and their total. */
export type OnProgress = (done: number, total: number) => void

/** Work that reads the keys in etcd calls this for each one, so that the user sees a count. */
export type OnKey = () => void

/**
 * Does work that is not one of the engine's changes of hosts, such as a download or the issuing of certificates.
 * Reports its beginning, its progress and its end.
 */
export async function task<T>(
  emit: Emit,
  { id, what, host = '' }: { id: string; what: string; host?: string },
  work: (onProgress: OnProgress, onKey: OnKey) => Promise<T>,
): Promise<T> {
  const begunMs = performance.now()
  const end = (outcome: 'done' | 'failed'): void =>
    emit({ type: 'task-end', id, what, outcome, durationMs: Math.round(performance.now() - begunMs) })
  let progressDueMs = 0
  // Emit at most ten events a second, because a transfer calls this for each packet.
  const onProgress: OnProgress = (done, total) => {
    if (performance.now() < progressDueMs && done !== total) return
    progressDueMs = performance.now() + 100
    emit({ type: 'progress', id, host, what, done, total, unit: 'bytes' })
  }
  let keys = 0
  let countDueMs = begunMs + countEveryMs
  const onKey: OnKey = () => {
    // Read the clock only at every 1000th key, as there may be millions.
    if (++keys % 1000 !== 0 || performance.now() < countDueMs) return
    countDueMs = performance.now() + countEveryMs
    emit({ type: 'progress', id, host, what, state: `${keys.toLocaleString('en-US')} keys read` })
  }
  emit({ type: 'task-begin', id, what })
  try {
    const result = await work(onProgress, onKey)
    end('done')
    return result
  } catch (error) {
    end('failed')
    throw error
  }
}

/** The interval between counts of keys. It is long because each count is a new line if there is no terminal. */
const countEveryMs = 5000
