import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, describe, expect, test } from 'vitest'

import { DeployError, exitCode } from '#base/errors.ts'
import type { RunEvent } from '#engine/events.ts'
import { recordPause } from '#engine/located-record.ts'
import { parseOperation, type OperationRecord } from '#engine/operation.ts'
import type { Change, Stage, Step, Provider } from '#engine/playbook.ts'
import type { RunContext } from '#engine/run-context.ts'
import { converge } from '#engine/run.ts'
import type { Host, RunOptions, Script } from '#host/host.ts'
import { readOperation, recordFile } from '#state/record-file.ts'

// A small rotation: two stages with a pause between them. The state of a host is the words that it holds.
type ObservedState = ReadonlyMap<string, readonly string[]>

let folder: string
let events: RunEvent[]
let words: Map<string, string[]>
/** The operation's record on each host. */
let onHosts: Map<string, string>
let broken: string | undefined

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'etcd-deploy-run-'))
  events = []
  words = new Map([
    ['a', []],
    ['b', []],
  ])
  onHosts = new Map()
  broken = undefined
})
afterEach(() => rm(folder, { recursive: true }))

describe('an operation of two stages with a pause', () => {
  test('writes its record before the first change, ends at the pause, and keeps the record', async () => {
    const outcome = await converge(stages, provider(), context({ operation: true }))
    expect(outcome.pausedAt).toEqual({ stage: 'trust both', message: 'hand out the bundle' })
    expect(types().indexOf('record-written')).toBeLessThan(types().indexOf('change-begin'))
    expect(await readOperation(recordPath())).toMatchObject({ name: 'rotate', finish: 'etcd-deploy rotate --continue' })
    expect([...onHosts.keys()]).toEqual(['a', 'b'])
    expect([...words.values()]).toEqual([['both'], ['both']])
  })

  test('writes no record on the host of a removed member, but changes it like the others', async () => {
    const all = context({ operation: true })
    await converge(stages, provider(), {
      ...all,
      ...(all.locatedRecord && { locatedRecord: { ...all.locatedRecord, notOn: 'b' } }),
    })
    expect([...onHosts.keys()]).toEqual(['a'])
    expect([...words.values()]).toEqual([['both'], ['both']])
  })

  test('passes one pause with --continue, and removes the record after the last change', async () => {
    await converge(stages, provider(), context({ operation: true }))
    await recordInstructions()
    const outcome = await converge(stages, provider(), context({ operation: await recorded(), pauses: 'next' }))
    expect(outcome.pausedAt).toBeUndefined()
    expect(types().lastIndexOf('record-removed')).toBeGreaterThan(types().lastIndexOf('change-end'))
    expect(await readOperation(recordPath())).toBeUndefined()
    expect(onHosts.size).toBe(0)
    expect([...words.values()]).toEqual([['new'], ['new']])
  })

  test('stays paused in spite of --continue if the work of the pause has failed', async () => {
    await converge(stages, provider(), context({ operation: true }))
    await recordInstructions()
    const continued = context({ operation: await recorded(), pauses: 'next' })
    const outcome = await converge(stages, provider(), { ...continued, atPause: () => Promise.resolve(false) })
    expect(outcome.pausedAt?.stage).toBe('trust both')
    expect([...words.values()]).toEqual([['both'], ['both']])
  })

  test('does not start again after its last stage is reached, and leaves no record', async () => {
    words = new Map([
      ['a', ['new']],
      ['b', ['new']],
    ])
    await converge(stages, provider(), context({ operation: true }))
    expect(types()).not.toContain('change-begin')
    expect(await readOperation(recordPath())).toBeUndefined()
  })

  test('does not pass a pause if an earlier run was killed before it printed the instructions', async () => {
    await converge(stages, provider(), context({ operation: true }))
    events = []
    const outcome = await converge(stages, provider(), context({ operation: await recorded(), pauses: 'next' }))
    expect(outcome.pausedAt).toEqual({ stage: 'trust both', message: 'hand out the bundle' })
    expect(types()).not.toContain('change-begin')
  })

  test('records on the controller and on every host that the instructions were printed', async () => {
    await converge(stages, provider(), context({ operation: true }))
    await recordInstructions()
    expect(await recorded()).toMatchObject({ told: ['trust both'] })
    const { onHosts: isOnHosts, ...onEach } = (await recorded()) ?? {}
    expect(isOnHosts).toBe(true)
    expect([...onHosts.values()].map((text) => parseOperation(text))).toEqual([onEach, onEach])
  })

  test('does not write its record again if another run has ended or reversed it meanwhile', async () => {
    await converge(stages, provider(), context({ operation: true }))
    const before = await recorded()
    onHosts.delete('b')
    await recordInstructions()
    expect(await recorded()).toEqual(before)
    expect([...onHosts.keys()]).toEqual(['a'])
  })

  test('resumes a stage that has begun, without a second pause', async () => {
    words = new Map([
      ['a', ['new']],
      ['b', ['both']],
    ])
    const [first, last] = stages as [Stage<null, ObservedState>, Stage<null, ObservedState>]
    const begun = {
      ...last,
      begun: (_: null, observed: ObservedState) => [...observed.values()].flat().includes('new'),
    }
    const passed = { ...first, reached: () => true }
    const outcome = await converge([passed, begun], provider(), context({ operation: true }))
    expect(outcome.pausedAt).toBeUndefined()
    expect([...words.values()]).toEqual([['new'], ['new']])
  })

  test('resumes an interrupted stage from the observed state', async () => {
    words.set('a', ['both'])
    await converge(stages, provider(), context({ operation: true, pauses: 'all' }))
    const changed = events.flatMap((event) => (event.type === 'change-begin' ? [`${event.host} ${event.what}`] : []))
    expect(changed).toEqual(['b both', 'a new', 'b new'])
  })
})

describe('a run', () => {
  test('takes no lock if there is nothing to change', async () => {
    words = new Map([['a', ['new']]])
    await converge(stages, provider(), context())
    expect(types()).not.toContain('lock-taken')
  })

  test('releases its locks and names the change if a change fails', async () => {
    broken = 'b'
    const run = converge(stages, provider(), context({ pauses: 'all' }))
    await expect(run).rejects.toMatchObject({
      message: 'could not both',
      host: 'b',
      next: [expect.stringMatching(/run the same command again/)],
    })
    expect(types()).toContain('lock-released')
    expect(words.get('a')).toEqual(['both'])
  })

  test('stops if the quorum check refuses to take a member down', async () => {
    const error = new DeployError({ message: 'quorum', exitCode: exitCode.refused })
    const refusing = { ...provider(), guard: () => ({ error }) }
    await expect(converge([restarting], refusing, context())).rejects.toBe(error)
    expect(types()).not.toContain('change-begin')
  })

  test('continues if --allow-downtime allows the change', async () => {
    const error = new DeployError({ message: 'quorum', exitCode: exitCode.refused })
    const asking = { ...provider(), guard: () => ({ error, allowedBy: '--allow-downtime' as const }) }
    await converge([restarting], asking, context({ allowDowntime: true }))
    expect([...words.values()]).toEqual([['restarted'], ['restarted']])
  })

  test('fails if a host becomes unreachable between two waves', async () => {
    const normal = provider()
    const losing: Provider<null, ObservedState> = {
      ...normal,
      observedFrom: (readings) =>
        new Map([...normal.observedFrom(readings)].filter(([host, held]) => host === 'a' || held.length === 0)),
      check: (observed) => (observed.has('b') ? [] : [{ error: new DeployError({ message: 'lost b' }) }]),
    }
    await expect(converge(stages, losing, context())).rejects.toThrow('lost b')
  })

  test('reads the other hosts again before it refuses to continue, because a wave may have changed them too', async () => {
    words.set('b', ['both'])
    const problem = { error: new DeployError({ message: 'the data of b is gone', exitCode: exitCode.refused }) }
    const isOutdated = () => types().includes('change-end') && types().at(-1) !== 'observe-end'
    const doubting = { ...provider(), checkDesired: () => (isOutdated() ? [problem] : []) }
    const [first] = stages
    await converge(first ? [first] : [], doubting, context({ pauses: 'all' }))
    expect(words.get('a')).toEqual(['both'])
  })

  test('fails if a change is still needed after two attempts', async () => {
    const stubborn: Stage<null, ObservedState> = {
      name: 'x',
      steps: [step('x', { forgets: true })],
      reached: () => false,
    }
    await expect(converge([stubborn], provider(), context())).rejects.toThrow(
      'x: applied twice, but the difference remains',
    )
  })
})

const stages: Stage<null, ObservedState>[] = [
  { name: 'trust both', steps: [step('both')], reached: all('both'), pause: 'hand out the bundle' },
  { name: 'trust the new', steps: [step('new')], reached: all('new') },
]
const restarting: Stage<null, ObservedState> = {
  name: 'restart',
  steps: [step('restarted', { takesDown: true })],
  reached: all('restarted'),
}

function all(word: string) {
  return (_: null, observed: ObservedState): boolean => [...observed.values()].every((held) => held.includes(word))
}

function step(word: string, how: { takesDown?: true; forgets?: true } = {}): Step<null, ObservedState> {
  return {
    name: word,
    next: (_, observed) =>
      [...observed]
        .filter(([, held]) => !held.includes(word))
        .map(([host]): Change<ObservedState> => ({
          host,
          what: word,
          why: 'missing',
          ...(how.takesDown && { takesDown: host }),
          script: { text: how.forgets ? 'forget' : 'hold', args: [word] },
          timeoutMs: 1000,
          predict: (before) => new Map(before).set(host, [word]),
        })),
  }
}

function provider(): Provider<null, ObservedState> {
  return {
    probes: () => [{ name: 'words', script: { text: 'look' } }],
    observedFrom: (readings) =>
      new Map(
        [...readings].flatMap(([host, reading]) =>
          reading.kind === 'read' ? [[host, words.get(host) ?? []] as const] : [],
        ),
      ),
    prepare: () => Promise.resolve(null),
    check: () => [],
    checkDesired: () => [],
    guard: () => undefined,
  }
}

function context(
  given: { operation?: OperationRecord | true; pauses?: 'next' | 'all'; allowDowntime?: true } = {},
): RunContext {
  const finish = 'etcd-deploy rotate --continue'
  const begun: OperationRecord = { name: 'rotate', args: {}, finish, since: '', controller: '', told: [] }
  const operation = given.operation === true ? begun : given.operation
  return {
    connections: new Map([...words.keys()].map((name) => [name, { kind: 'connected', host: fakeHost(name) }])),
    emit: (event) => events.push(event),
    ask: { confirm: () => Promise.resolve(false), typed: () => Promise.resolve(false) },
    signal: new AbortController().signal,
    fence: { dir: '/run/x', token: 't', holder: 'me' },
    concurrency: 2,
    timeoutMs: () => 1000,
    allowDowntime: given.allowDowntime === true,
    ...(given.pauses && { pauses: given.pauses }),
    ...(operation && {
      locatedRecord: {
        operation,
        local: recordFile(recordPath()),
        hostPath: '/record',
        removal: { text: 'rm -f -- "$1"', args: ['/record'] },
      },
    }),
    changed: new Set(),
    restarted: new Set(),
  }
}

function fakeHost(name: string): Host {
  const execute = async ({ text, args = [], files }: Script): Promise<{ code: number; stdout: string }> => {
    const content = files?.[0]?.content
    if (content?.kind === 'bytes') onHosts.set(name, Buffer.from(content.bytes).toString())
    if (text.startsWith('cat ')) return { code: 0, stdout: onHosts.get(name) ?? '' }
    if (text.startsWith('rm ')) onHosts.delete(name)
    if (text === 'hold' && broken === name) return { code: 1, stdout: '' }
    if (text === 'hold') words.set(name, [args[0] ?? ''])
    return { code: 0, stdout: text === 'look' ? (words.get(name) ?? []).join(' ') : '' }
  }
  const run = async (scripts: readonly Script[], options?: Partial<RunOptions>) => {
    const blocks = []
    for (const [index, script] of scripts.entries()) {
      options?.onBlock?.(index, 'begin')
      const block = await execute(script)
      options?.onBlock?.(index, 'end', block.code)
      blocks.push(block)
      if (block.code !== 0) break
    }
    return { blocks, stderr: '', durationMs: 1 }
  }
  return {
    name,
    target: name,
    run,
    lock: async (_, scripts) => ({
      kind: 'locked',
      result: await run(scripts),
      lost: new Promise(() => {}),
      release: () => Promise.resolve(),
    }),
    stream: () => Promise.reject(new Error('no streaming')),
    dial: () => Promise.reject(new Error('no channel')),
    cost: { commands: 0, bytesSent: 0, bytesReceived: 0 },
    close: () => {},
  }
}

function types(): string[] {
  return events.map((event) => event.type)
}

async function recordInstructions(): Promise<void> {
  // Uses the record of the run that began the operation.
  const { locatedRecord, ...all } = context({ operation: true })
  if (locatedRecord !== undefined) await recordPause(locatedRecord, 'trust both', all)
}

async function recorded(): Promise<OperationRecord> {
  const operation = await readOperation(recordPath())
  if (operation === undefined) throw new Error('no record exists')
  return operation
}

function recordPath(): string {
  return join(folder, 'operation.json')
}
