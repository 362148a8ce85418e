import { readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'

import { removePath } from '#base/durable-files.ts'
import { refusedError } from '#base/errors.ts'
import { hasCode } from '#pki/publish.ts'

const touchEveryMs = 5000
const staleAfterMs = 30_000
const longestWaitMs = 15_000

/** Keeps other processes on this controller from replacing `pki/`, until the returned function is called. */
export async function takeLocalLock(path: string, signal: AbortSignal): Promise<() => void> {
  const untilMs = Date.now() + longestWaitMs
  while (!tryCreate(path)) {
    if (!isLocalLockHeld(path)) rmSync(path, { force: true })
    else if (Date.now() < untilMs) await sleep(100, undefined, { signal })
    else
      throw refusedError({
        code: 'cluster-locked',
        message: 'another run on this controller is changing the shared state',
        tried: `create ${path}`,
        next: 'wait until that run has ended',
      })
  }
  const heartbeat = setInterval(() => touch(path), touchEveryMs).unref()
  return () => {
    clearInterval(heartbeat)
    removePath(path)
  }
}

/**
 * Whether a live process holds this lock file. A process ID proves nothing after a reboot or in a copied directory, so
 * the holder must also have touched the file recently.
 */
export function isLocalLockHeld(path: string): boolean {
  try {
    const [pid, machine] = readFileSync(path, 'utf8').split('\n')
    // Signal 0 sends nothing, but throws if the process does not exist.
    if (machine === hostname()) process.kill(Number(pid), 0)
    // An empty file is being written now, or its process was killed at that moment.
    return Date.now() - statSync(path).mtimeMs < (machine === undefined ? 1000 : staleAfterMs)
  } catch {
    return false
  }
}

function tryCreate(path: string): boolean {
  try {
    writeFileSync(path, `${process.pid}\n${hostname()}\n`, { flag: 'wx', mode: 0o600 })
    return true
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return false
    throw error
  }
}

function touch(path: string): void {
  try {
    utimesSync(path, new Date(), new Date())
  } catch {
    // The user has removed the directory.
  }
}
