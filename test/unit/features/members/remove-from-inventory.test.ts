import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeEach, expect, test } from 'vitest'

import { removeFromInventory } from '#editing/remove-nodes.ts'
import type { RunEvent } from '#engine/events.ts'
import { loadInventory } from '#inventory/load.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'

let file: string
let events: RunEvent[]
/** The questions and records, in their order. */
let steps: string[]
let answer: boolean

beforeEach(() => {
  file = join(mkdtempSync(join(tmpdir(), 'remove-node-')), 'inventory.ts')
  events = []
  steps = []
  answer = true
})

async function remove(text: string): Promise<string> {
  writeFileSync(file, text)
  const cluster = await loadInventory(file, { connects: false })
  const node = cluster.nodes.find(({ name }) => name === 'node3') ?? expect.fail()
  const session = {
    cluster,
    emit: (event: RunEvent) => void events.push(event),
    ask: {
      confirm: () => {
        steps.push('asked')
        return Promise.resolve(answer)
      },
    } as never,
  }
  return removeFromInventory(session, [node], async () => {
    steps.push(readFileSync(file, 'utf8') === text ? 'recorded before it is written' : 'recorded too late')
  })
}

const source = (nodes: string, before = ''): string =>
  `${before}export default {\n  cluster: 'prod',\n  version: '${usualRelease}',\n  nodes: {\n${nodes}  },\n}\n`
const others = `    node1: { address: '10.0.0.1' },\n    node2: { address: '10.0.0.2' },\n`

test('shows the edit, asks, records and writes it, then lists the remaining mentions of the address', async () => {
  const note = '// node3 is 10.0.0.3\n'
  expect(await remove(source(`${others}    node3: { address: '10.0.0.3' }, // old\n`, note))).toBe('edited')
  expect(readFileSync(file, 'utf8')).toBe(source(others, note))
  expect(steps).toEqual(['asked', 'recorded before it is written'])
  expect(events).toMatchObject([
    { type: 'note', diff: expect.stringContaining(`\n-    node3: { address: '10.0.0.3' }, // old\n`) },
    { type: 'warning', message: `${file}: line 1 still names 10.0.0.3` },
  ])
})

test('edits a list that also has nodes from a spread object', async () => {
  const spread = `    ...others,\n`
  const before = `const others = {\n${others}}\n`
  expect(await remove(source(`${spread}    node3: { address: '10.0.0.3' },\n`, before))).toBe('edited')
  expect(readFileSync(file, 'utf8')).toBe(source(spread, before))
})

test.each([
  [
    'a spread object has the node too',
    `const others = {\n${others}  node3: { address: '10.0.0.3' },\n}\n`,
    '    ...others,\n',
  ],
  [
    'another node would change',
    `let count = 0\nconst next = () => ({ address: '10.0.0.' + ++count })\n`,
    `    node0: next(),\n`,
  ],
])('%s: edits and records nothing, but says what to edit', async (title, before, first) => {
  const isOrder = title.startsWith('another')
  const last = isOrder ? `    node3: next(),\n    node4: next(),\n` : `    node3: { address: '10.0.0.3' },\n`
  const text = source(first + last, before)
  expect(await remove(text)).toBe('computed')
  expect(readFileSync(file, 'utf8')).toBe(text)
  expect(steps).toEqual([])
  expect(events).toMatchObject([{ type: 'warning', next: ['delete nodes.node3 from it'] }])
})

test('without a confirmation, it records and writes nothing', async () => {
  answer = false
  const text = source(`${others}    node3: { address: '10.0.0.3' },\n`)
  await expect(remove(text)).rejects.toMatchObject({ exitCode: 3 })
  expect(readFileSync(file, 'utf8')).toBe(text)
  expect(steps).toEqual(['asked'])
})

test.each([
  [`'node1', 'node3', 'db1'`, `'node1', 'db1'`],
  [`'db1', { host: 'node3' }`, `'db1'`],
  [`'node3'`, ''],
])('removes the node from deliver.to: [%s]', async (before, after) => {
  const text = (nodes: string, to: string): string =>
    source(nodes).replace(
      /\}\n$/,
      `  tls: { clients: { a: { cn: 'a', deliver: { to: [${to}], directory: '/a' } } } },\n}\n`,
    )
  expect(await remove(text(`${others}    node3: { address: '10.0.0.3' },\n`, before))).toBe('edited')
  expect(readFileSync(file, 'utf8')).toBe(text(others, after))
})
