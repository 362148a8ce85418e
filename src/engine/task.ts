import type { Emit } from './events.ts'

/** Receives the bytes that are done, and their total. */
export type OnProgress = (done: number, total: number) => void

/** Is called for each key that is read. */
export type OnKey = () => void

/** Does some work outside of a wave, and reports its beginning, its progress and its end. */
export async function task<T>(
  emit: Emit,
  { id, what, host = '' }: { id: string; what: string; host?: string },
  work: (onProgress: OnProgress, onKey: OnKey) => Promise<T>,
): Promise<T> {
  const begunMs = performance.now()
  const end = (outcome: 'done' | 'failed'): void =>
    emit({ type: 'task-end', id, what, outcome, durationMs: Math.round(performance.now() - begunMs) })
  let dueMs = 0
  // Emit at most ten events a second, because a transfer calls this for each packet.
  const onProgress: OnProgress = (done, total) => {
    if (performance.now() < dueMs && done !== total) return
    dueMs = performance.now() + 100
    emit({ type: 'progress', id, host, what, done, total, unit: 'bytes' })
  }
  let [keys, countDueMs] = [0, begunMs + countEveryMs]
  const onKey: OnKey = () => {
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

/** Without a terminal, each count is a line. */
const countEveryMs = 5000
