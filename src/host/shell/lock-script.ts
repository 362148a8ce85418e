import { quote } from '#base/quote.ts'
import { shellFile } from '#base/shell-file.ts'
import type { Fence } from '../host.ts'

/** After this time without a keep-alive from the controller, its scripts are ended and the lock is released. */
const silenceSeconds = 50

/** Precedes the blocks of a script that changes the host. If this run no longer holds the lock, no block runs. */
export function composeGuard(fence: Fence): string {
  return `${guard}\ned_guard ${quote(fence.dir)} ${quote(fence.token)} || { ed_mark fenced; ed_done; exit 0; }`
}

/** Takes the lock and holds it, and runs the blocks at the same time. */
export function composeLock(fence: Fence, blocks: string): string {
  const holder = fence.holder.replaceAll(/\s+/g, ' ')
  return [
    lock,
    `ed_mark begin`,
    `ed_lock ${quote(fence.dir)} ${quote(fence.token)} ${quote(holder)}`,
    ...(fence.folders ?? []).map((folder) => `ed_sweep ${quote(folder)}`),
    // Close descriptor 8, because a child process that outlives this one must not keep the lock
    `{ ${blocks}\n ed_done; } 8>&- 3<&- &`,
    `ed_hold ${quote(fence.log?.path ?? '')}`,
  ].join('\n')
}

const guard = shellFile(import.meta.url, './guard.sh')

const lock = shellFile(import.meta.url, './lock.sh').replace('SILENCE', String(silenceSeconds))
