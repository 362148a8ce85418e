import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { runPlaybook } from '#features/cluster/run/command.ts'
import * as connect from '#host/connect.ts'
import { loadInventory } from '#inventory/load.ts'
import { usualRelease } from '../../../../lab/releases/versions.ts'
import { FakeCluster } from '../../../cli/fake-cluster.ts'

const chrony = fileURLToPath(new URL('../../../../../docs/examples/chrony.ts', import.meta.url))
const dropIn = '/etc/chrony/conf.d/etcd-deploy.conf'
let directory: string
let inventory: string
let fake: FakeCluster
let output = { stdout: '', stderr: '' }
/** Hosts where chrony is not installed, or has no directory for drop-ins. */
let lacking: Map<string, 'chronyd' | 'directory'>

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'etcd-deploy-run-'))
  inventory = join(directory, 'inventory.ts')
  vi.stubEnv('XDG_STATE_HOME', join(directory, 'state'))
  output = { stdout: '', stderr: '' }
  for (const stream of ['stdout', 'stderr'] as const)
    vi.spyOn(process[stream], 'write').mockImplementation((text) => ((output[stream] += String(text)), true))
  const nodes = { node1: { address: '10.0.0.1' }, node2: { address: '10.0.0.2' } }
  const raw = {
    cluster: 'prod',
    version: usualRelease,
    nodes,
    tls: { mode: 'off' },
    binaries: { installed: '/usr/bin' },
  }
  writeFileSync(inventory, `export default ${JSON.stringify(raw)}\n`)
  fake = new FakeCluster(await loadInventory(inventory, { connects: false }))
  lacking = new Map()
  fake.prints = (name, { text, files = [] }) => {
    if (!text.includes('/etc/chrony.d') || files.length > 0) return undefined
    const lack = lacking.get(name)
    const found = [lack === 'chronyd' ? '' : 'chronyd\n', lack === 'directory' ? '' : 'folder /etc/chrony/conf.d\n']
    return `${found.join('')}--\n${fake.hosts.get(name)?.files.get(dropIn)?.text ?? ''}`
  }
  vi.spyOn(connect, 'connectAll').mockImplementation(async (targets) => fake.connections(targets.keys()))
})

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true })
})

function events(): RunEvent[] {
  return output.stdout
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as RunEvent)
}

const json = () => ({ inventory, json: true as const })

describe('the example in docs/', () => {
  test('changes every host, and nothing at the second run', async () => {
    expect(await runPlaybook(chrony, json()), output.stdout).toBe(0)
    expect(fake.done).toEqual(['node1: write etcd-deploy.conf', 'node2: write etcd-deploy.conf'])
    expect(fake.hosts.get('node2')?.files.get(dropIn)?.text).toMatch(/^server 0\.pool\.ntp\.org iburst$/m)
    expect(events().find(({ type }) => type === 'run-begin')).toMatchObject({ command: 'run chrony' })
    expect(events().map(({ type }) => type)).toContain('lock-taken')

    output.stdout = ''
    expect(await runPlaybook(chrony, json())).toBe(0)
    expect(fake.done).toHaveLength(2)
    expect(events().map(({ type }) => type)).not.toContain('wave')
  })

  test('shows its changes with --dry-run, but applies none', async () => {
    expect(await runPlaybook(chrony, { ...json(), dryRun: true })).toBe(0)
    const plan = events().find((event) => (event.type as string) === 'plan') as unknown
    expect(plan).toMatchObject({ cluster: 'prod', waves: [[{ host: 'node1', why: 'missing' }, { host: 'node2' }]] })
    expect(fake.done).toEqual([])
  })

  test('changes only the hosts of --on', async () => {
    expect(await runPlaybook(chrony, { ...json(), on: 'node2' })).toBe(0)
    expect(fake.done).toEqual(['node2: write etcd-deploy.conf'])
  })

  test('warns of a host without chrony, and changes the others', async () => {
    lacking = new Map([['node1', 'chronyd']])
    expect(await runPlaybook(chrony, json())).toBe(0)
    const warnings = events().filter((event) => event.type === 'warning' && event.host !== undefined)
    expect(warnings).toEqual([expect.objectContaining({ host: 'node1', message: 'chrony is not installed' })])
    expect(fake.done).toEqual(['node2: write etcd-deploy.conf'])
    lacking = new Map([['node2', 'directory']])
    expect(await runPlaybook(chrony, json())).toBe(0)
    expect(output.stdout).toContain('chrony reads no folder of drop-ins')
  })

  test('changes nothing if a host does not answer', async () => {
    const [, node2] = [...fake.hosts.values()]
    if (node2 !== undefined) node2.answers = false
    expect(await runPlaybook(chrony, json())).toBe(1)
    expect(fake.done).toEqual([])
  })
})

describe('an invalid playbook', () => {
  /** Each playbook needs its own file, because Node caches modules. */
  let files = 0
  function written(text: string): string {
    const file = join(directory, `playbook${++files}.ts`)
    writeFileSync(file, `import { definePlaybook, stage, type Change, type ObservedState } from 'etcd-deploy'\n${text}`)
    return file
  }
  const withNext = (next: string, about = 'hosts'): string =>
    written(`export default definePlaybook({ name: 'mine', about: '${about}', stages: [
      stage('so', [{ name: 'it', next: ${next} }]),
    ] })`)

  test.each<[string, RegExp]>([
    ['export const mine = 1', /has no default export/],
    ['export default () => ({})', /is a function: export its result/],
    [`export default { name: 'mine', steps: [] }`, /has 2 problems/],
    [`throw new Error('no')\nexport default {}`, /the playbook throws: no/],
    [`import { z } from './gone'\nexport default { z }`, /playbook\d+\.ts.*: Cannot find module/],
  ])('%s: fails with exit code 2 before any connection', async (text, message) => {
    expect(await runPlaybook(written(text), { inventory })).toBe(2)
    expect(output.stderr).toMatch(message)
    expect(connect.connectAll).not.toHaveBeenCalled()
  })

  test.each([
    ['gone.ts', /does not exist/],
    ['.', /is no TypeScript or JavaScript file/],
  ])('%s: fails with exit code 2', async (name, message) => {
    expect(await runPlaybook(join(directory, name), { inventory })).toBe(2)
    expect(output.stderr).toMatch(message)
  })

  const whole = `{ host: 'node1', what: 'w', why: 'y', script: { text: ':' }, timeoutMs: 1, predict: (observed: ObservedState) => observed }`
  test.each<[string, string, RegExp, number]>([
    ['throws', `() => { throw new TypeError('oops') }`, /step it: next throws: oops/, 1],
    ['returns a promise', `async () => [] as never`, /step it: next returns a promise, but must return a list/, 2],
    ['returns nothing', `() => undefined as never`, /next returns undefined/, 2],
    [
      'has an unknown host',
      `() => [{ ...${whole}, host: 'node9' }]`,
      /unknown host "node9"; known are node1, node2/,
      2,
    ],
    ['has no reason', `() => [{ ...${whole}, why: '' }]`, /a change of node1 has no text in why/, 2],
    ['has no script', `() => [{ ...${whole}, script: 'ls' } as never]`, /of node1 has no text in script\.text/, 2],
    [
      'has numbers as args',
      `() => [{ ...${whole}, script: { text: ':', args: [1] } } as never]`,
      /no list of texts/,
      2,
    ],
    ['has no deadline', `() => [{ ...${whole}, timeoutMs: undefined } as never]`, /node1 has no .* in timeoutMs/, 2],
    ['predicts nothing', `() => [{ ...${whole}, predict: undefined } as never]`, /of node1 has no function predict/, 2],
    ['has an unknown member', `() => [{ ...${whole}, takesDown: 'x' }]`, /unknown member "x" in takesDown/, 2],
  ])('changes nothing if next of a step %s', async (_, next, message, code) => {
    expect(await runPlaybook(withNext(next), { inventory })).toBe(code)
    expect(output.stderr).toMatch(message)
    expect(fake.done).toEqual([])
  })

  test('fails if a change never has its expected effect', async () => {
    expect(await runPlaybook(withNext(`() => [${whole}]`), { inventory })).toBe(1)
    expect(output.stderr).toMatch(/w: applied twice, but the difference remains/)
    expect(await runPlaybook(withNext(`() => [${whole}]`), { inventory, dryRun: true })).toBe(1)
    expect(output.stderr).toMatch(/w on node1 is planned again and again/)
  })

  test('cannot bypass the quorum check', async () => {
    const down = withNext(`() => [{ ...${whole}, takesDown: 'node1' }]`)
    expect(await runPlaybook(down, { ...json(), yes: true })).toBe(3)
    expect(events().find((event) => event.type === 'error')?.error).toMatchObject({
      code: 'input-needed',
      message: expect.stringContaining('quorum'),
    })
    expect(output.stdout).toContain('--allow-downtime')
    expect(fake.done).toEqual([])
  })
})
