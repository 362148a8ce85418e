import type { Emit } from './events.ts'

/** Receives the bytes that are done, and their total. */
export type OnProgress = (done: number, total: number) => void

/** Does some work outside of a wave, and reports its beginning, its progress and its end. */
export async function task<T>(
  emit: Emit,
  { id, what, host = '' }: { id: string; what: string; host?: string },
  work: (onProgress: OnProgress) => Promise<T>,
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
  emit({ type: 'task-begin', id, what })
  try {
    const result = await work(onProgress)
    end('done')
    return result
  } catch (error) {
    end('failed')
    throw error
  }
}
