import type { RunEvent } from '#engine/events.ts'
import type { Change, Stage, Provider } from '#engine/playbook.ts'
import type { RunContext } from '#engine/run-context.ts'
import type { Host, RunOptions, Script } from '#host/host.ts'

/** The word of each host at the time of its reading. */
export type Read = ReadonlyMap<string, string>

/** Hosts that hold one word each. The engine sees a new word only after it has read the host again. */
export interface FewHosts {
  /** The current words. */
  now: Map<string, string>
  events: RunEvent[]
  context: RunContext
  /** Tests replace its functions. */
  provider: { -readonly [K in keyof Provider<null, Read>]: Provider<null, Read>[K] }
  /** All commands in their order: `read a`, `lock a`, `change a`. */
  commands: string[]
  /** Called before a command returns. */
  during: (command: string) => Promise<void>
  loseLock: (name: string) => void
  /** Hosts whose lock another run holds, with its name. */
  heldBy: Map<string, string>
}

export function fewHosts(names: readonly string[], more: Partial<RunContext> = {}): FewHosts {
  const losing = new Map<string, (error: Error) => void>()
  const hosts: FewHosts = {
    now: new Map(names.map((name) => [name, 'old'])),
    events: [],
    commands: [],
    heldBy: new Map(),
    during: () => Promise.resolve(),
    loseLock: (name) => losing.get(name)?.(new Error(`the lock of ${name} is lost`)),
    provider: {
      probes: () => [{ name: 'word', script: { text: 'look' } }],
      observedFrom: (readings) =>
        new Map(
          [...readings].flatMap(([name, reading]) =>
            reading.kind === 'read' ? [[name, reading.outputs['word']?.stdout ?? '']] : [],
          ),
        ),
      prepare: () => Promise.resolve(null),
      check: () => [],
      checkDesired: () => [],
      guard: () => undefined,
    },
    context: {
      connections: new Map(names.map((name) => [name, { kind: 'connected', host: hostNamed(name) }])),
      emit: (event) => hosts.events.push(event),
      ask: { confirm: () => Promise.reject(new Error('asked')), typed: () => Promise.reject(new Error('asked')) },
      signal: new AbortController().signal,
      fence: { dir: '/run/x', token: 't', holder: 'me' },
      concurrency: names.length,
      timeoutMs: () => 1000,
      allowDowntime: false,
      changed: new Set(),
      restarted: new Set(),
      ...more,
    },
  }
  return hosts

  function hostNamed(name: string): Host {
    const run = async (kind: string, scripts: readonly Script[], options?: Partial<RunOptions>) => {
      hosts.commands.push(`${kind} ${name}`)
      const blocks = []
      for (const [index, { text, args = [] }] of scripts.entries()) {
        options?.onBlock?.(index, 'begin')
        if (text === 'hold') hosts.now.set(name, args[0] ?? '')
        blocks.push({ code: 0, stdout: text === 'look' ? (hosts.now.get(name) ?? '') : '' })
        options?.onBlock?.(index, 'end', 0)
      }
      await hosts.during(`${kind} ${name}`)
      options?.signal?.throwIfAborted()
      return { blocks, stderr: '', durationMs: 1 }
    }
    return {
      name,
      target: name,
      run: (scripts, options) => run(options.fence === undefined ? 'read' : 'change', scripts, options),
      lock: async (_, scripts) => {
        const result = await run('lock', scripts)
        const holder = hosts.heldBy.get(name)
        if (holder !== undefined) return { kind: 'held-by-other', holder }
        return {
          kind: 'locked',
          result,
          lost: new Promise((resolve) => losing.set(name, resolve)),
          release: async () => void hosts.commands.push(`release ${name}`),
        }
      },
      stream: () => Promise.reject(new Error('no streaming')),
      dial: () => Promise.reject(new Error('no channel')),
      cost: { commands: 0, bytesSent: 0, bytesReceived: 0 },
      close: () => {},
    }
  }
}

/** Changes the word of every host to `new`. */
export function renewing(how: { takesDown?: true; testsItself?: true } = {}): Stage<null, Read> {
  const next = (_: null, observed: Read): Change<Read>[] =>
    [...observed]
      .filter(([, word]) => word !== 'new')
      .map(([host]) => ({
        host,
        what: 'renew',
        why: 'old',
        ...(how.takesDown && { takesDown: host }),
        ...(how.testsItself && { testsItself: true }),
        script: { text: 'hold', args: ['new'] },
        timeoutMs: 1000,
        predict: (before) => new Map(before).set(host, 'new'),
      }))
  return {
    name: 'renewed',
    steps: [{ name: 'renew', next }],
    reached: (_, observed) => [...observed.values()].every((word) => word === 'new'),
  }
}
