import { spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'

import type { RunEvent } from '#engine/events.ts'
import { eventOnLine } from '../../instruments/kill-events.ts'
import { rememberRun } from '../../instruments/recent-runs.ts'

/** A running controller that a test can signal at a moment without an event. */
export interface Started {
  pid: number
  /** Waits for this text on stdout or stderr. */
  printed(text: RegExp): Promise<RegExpExecArray>
  signal(signal: NodeJS.Signals): void
  /** The `events` of a run with `--json`. */
  ended: Promise<{ code: number | null; signal: NodeJS.Signals | null; output: string; events: RunEvent[] }>
}

const program = fileURLToPath(import.meta.resolve('../../../bin/etcd-deploy.js'))

export function startEtcdDeploy(args: string[], env: Record<string, string>): Started {
  const child = spawn(process.execPath, [program, ...args], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const recent = rememberRun(args)
  let output = ''
  const listeners = new Set<() => void>()
  const hear = (chunk: Buffer): void => {
    output += chunk.toString()
    recent.stdout.push(chunk)
    for (const listener of listeners) listener()
  }
  child.stdout.on('data', hear)
  child.stderr.on('data', hear)
  const ended = new Promise<Awaited<Started['ended']>>((resolve, reject) => {
    child.on('error', reject)
    child.on('close', (code, signal) => {
      recent.ended = { code, signal, seconds: (Date.now() - recent.startedMs) / 1000 }
      const events = output.split('\n').flatMap((line) => eventOnLine(line) ?? [])
      resolve({ code, signal, output, events })
    })
  })
  return {
    pid: child.pid ?? 0,
    ended,
    signal: (signal) => void child.kill(signal),
    printed: (text) =>
      new Promise((resolve, reject) => {
        const look = (): void => {
          const match = text.exec(output)
          if (match === null) return
          listeners.delete(look)
          resolve(match)
        }
        listeners.add(look)
        look()
        void ended.then(() => reject(new Error(`it ended without printing ${text}:\n${output}`)))
      }),
  }
}
