import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

import { hashOfFiles } from '../gate/where-run.ts'
import { isInstalled } from '../installed.ts'
import { cachedFolder } from '../lab/cached-folder.ts'
import { cache } from '../lab/folders.ts'
import { mustRun } from '../lab/process.ts'

export const canBuildGoClient = isInstalled('go')

export interface GoEvent {
  atMs: number
  subject: 'service' | 'election' | 'mutex' | 'read' | 'write' | 'watch'
  what: 'holds' | 'ends' | 'lease lost' | 'answered' | 'failed' | 'cancelled'
  tookMs?: number
  error?: string
}

export interface GoClient {
  events: readonly GoEvent[]
  /** Its service changes a key, and it queues again for its locks, with the same sessions. */
  turn(): void
  stop(): Promise<void>
}

/** main.go describes them. */
type Flags = Readonly<Record<string, string | number>>

export async function goClientCommand(flags: Flags): Promise<[string, ...string[]]> {
  return [await build(), ...Object.entries(flags).map(([name, value]) => `-${name}=${value}`)]
}

export async function startGoClient(flags: Flags): Promise<GoClient> {
  const [program, ...args] = await goClientCommand(flags)
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const closed = once(child, 'close')
  const events: GoEvent[] = []
  createInterface(child.stdout).on('line', (line) => events.push(JSON.parse(line) as GoEvent))
  return {
    events,
    turn: () => void child.stdin.write('\n'),
    async stop() {
      child.stdin.end()
      await closed
      if (child.exitCode !== 0) throw new Error(`the Go client ended with ${child.exitCode ?? child.signalCode}`)
    },
  }
}

async function build(): Promise<string> {
  const hash = hashOfFiles(globSync('test/go-client/*.{go,mod}').toSorted())
  const folder = await cachedFolder(join(cache, 'go-client', hash), async (scratch) => {
    cpSync(import.meta.dirname, scratch, { recursive: true })
    // With these settings, Go reuses the packages that it has compiled for the lab's releases.
    const options = { cwd: scratch, env: { CGO_ENABLED: '0' }, timeoutMs: 600_000 }
    await mustRun('go', ['build', '-mod=mod', '-buildvcs=false', '-trimpath', '-o', 'bin/client'], options)
    return join(scratch, 'bin')
  })
  return join(folder, 'client')
}
