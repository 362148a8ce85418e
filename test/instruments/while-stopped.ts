import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import type { RunEvent } from '#engine/events.ts'
import { nthEvent } from './kill-events.ts'

export type Act = (event: RunEvent) => Promise<void>

/** Waits until the kill switch has stopped the run after its n-th counted event, calls `act`, and lets the run continue. */
export async function actWhileStopped(child: ChildProcessWithoutNullStreams, at: number, act: Act): Promise<void> {
  const event = await eventAt(child, at)
  if (event === undefined) return
  while (!isStopped(child.pid)) await sleep(5)
  try {
    await act(event)
  } finally {
    child.kill('SIGCONT')
  }
}

function eventAt(child: ChildProcessWithoutNullStreams, at: number): Promise<RunEvent | undefined> {
  const isNext = nthEvent(at)
  return new Promise((resolve) => {
    child.on('close', () => resolve(undefined))
    child.stdout.on('data', (chunk: Buffer) => {
      const event = isNext(chunk.toString())
      if (event !== undefined) resolve(event)
    })
  })
}

export function isStopped(pid: number | undefined): boolean {
  return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.startsWith('T') === true
}
