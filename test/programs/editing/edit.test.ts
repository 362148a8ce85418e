import { execFile } from 'node:child_process'
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

import { beforeEach, expect, test } from 'vitest'

import { editInventoryFile } from '#editing/edit.ts'
import type { RunEvent } from '#engine/events.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Cluster } from '#inventory/model.ts'
import type { InventoryEdit } from '#inventory/source/edit.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

let folder: string
let file: string
let events: RunEvent[]
let questions: string[]
/** Called when the question is asked. */
let atQuestion: () => void
let answer: boolean

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'edit-inventory-'))
  file = join(folder, 'inventory.ts')
  events = []
  questions = []
  atQuestion = () => {}
  answer = true
})

const source = `// node2 is 10.0.0.2:2379, and was 10.0.0.22
export default {
  cluster: 'prod',
  version: '${usualRelease}',
  nodes: {
    node1: { address: '10.0.0.1', ssh: { jump: 'me@10.0.0.2:22' } },
    node2: { address: '10.0.0.2' },
  },
}
`
const edits: InventoryEdit[] = [
  { path: ['nodes', 'node2', 'address'], from: '10.0.0.2', to: '10.0.0.9' },
  { path: ['nodes', 'node2', 'client', 'port'], to: 2479 },
]
const after = source.replace(`'10.0.0.2' }`, `'10.0.0.9', client: { port: 2479 } }`)

async function edit(text: string, leadsTo?: (cluster: Cluster) => boolean, desired = edits) {
  writeFileSync(file, text, { mode: 0o640 })
  const session = {
    cluster: await loadInventory(file, { connects: false }),
    emit: (event: RunEvent) => void events.push(event),
    ask: {
      confirm: (question: string) => {
        questions.push(question)
        atQuestion()
        return Promise.resolve(answer)
      },
    } as never,
  }
  return (await editInventoryFile(session, desired, leadsTo && { leadsTo })).kind
}

const isThere = ({ nodes }: Cluster): boolean => nodes[1]?.peer.address === '10.0.0.9' && nodes[1].client.port === 2479

test('an edit is shown as a diff, confirmed and written, and lines that still have the old value are listed', async () => {
  atQuestion = () => expect(readFileSync(file, 'utf8')).toBe(source)
  expect(await edit(source, isThere)).toBe('edited')
  expect(readFileSync(file, 'utf8')).toBe(after)
  expect(statSync(file).mode & 0o777).toBe(0o640)
  expect(readdirSync(folder)).toEqual(['inventory.ts'])
  expect(questions).toEqual([`Edit ${file} as shown?`])
  const [note, warning] = events
  expect(events).toHaveLength(2)
  expect(note).toMatchObject({
    type: 'note',
    diff: expect.stringContaining(`\n+    node2: { address: '10.0.0.9', client`),
  })
  expect(warning).toMatchObject({ type: 'warning', message: `${file}: lines 1, 6 still name 10.0.0.2` })
})

test('an old value in a comment is reported, but not if another endpoint still uses it', async () => {
  const text = `// 10.0.0.2\nexport default { cluster: 'a', version: '${usualRelease}', nodes: { a: { address: '10.0.0.2' } } }\n`
  const [address, peer] = [
    { path: ['nodes', 'a', 'address'], from: '10.0.0.2', to: '10.0.0.9' },
    { path: ['nodes', 'a', 'peer', 'address'], to: '10.0.0.2' },
  ] as [InventoryEdit, InventoryEdit]
  await edit(text, undefined, [address, peer])
  expect(events.map(({ type }) => type)).toEqual(['note'])
  file = join(folder, 'other.ts')
  await edit(text, undefined, [address])
  expect(events.at(-1)).toMatchObject({ message: `${file}: line 1 still names 10.0.0.2` })
})

test('an edit through a symbolic link changes the target and keeps the link', async () => {
  mkdirSync(join(folder, 'real'))
  symlinkSync('real/inventory.ts', file)
  expect(await edit(source, isThere)).toBe('edited')
  expect(lstatSync(file).isSymbolicLink()).toBe(true)
  expect(readFileSync(join(folder, 'real/inventory.ts'), 'utf8')).toBe(after)
  expect(readdirSync(join(folder, 'real'))).toEqual(['inventory.ts'])
})

test('without edits, nothing is asked or written', async () => {
  expect(await edit(source, () => false, [])).toBe('nothing')
  expect(events).toEqual([])
})

const computed = source.replace(`'10.0.0.2' }`, `['10.0.0', 2].join('.') }`)
const throwing = `${source}if (!import.meta.filename.endsWith('/inventory.ts')) throw new Error('moved')\n`
const contradicted = `${source.replace('default {', 'default defineInventory({').replace(/}\n$/, '})')}
function defineInventory(given: { nodes: object }) {
  return { ...given, nodes: { ...given.nodes, node2: { address: '10.0.0.2' } } }
}
`

test.each([
  ['code computes the value', computed, isThere, 'nodes.node2.address is computed'],
  ['code overrides the edited value', contradicted, isThere, 'the edited file would have another meaning'],
  ['the edited file does not load', throwing, isThere, 'the edited file would be invalid: '],
])('the file is not edited if %s, and the command prints the edits', async (_, text, leadsTo, why) => {
  expect(await edit(text, leadsTo)).toBe('computed')
  expect(events).toEqual([
    {
      type: 'warning',
      message: expect.stringContaining(`${file} was not edited: ${why}`),
      next: [`set nodes.node2.address: '10.0.0.9' (now '10.0.0.2')`, 'set nodes.node2.client.port: 2479 (not set now)'],
    },
  ])
  expect(JSON.stringify(events)).not.toContain('.trial-')
  expect(questions).toEqual([])
  expect(readFileSync(file, 'utf8')).toBe(text)
  expect(readdirSync(folder)).toEqual(['inventory.ts'])
})

test('an edit is not made if the inventory would be invalid, as with the address of another member', async () => {
  const taken = [{ path: ['nodes', 'node2', 'address'], from: '10.0.0.2', to: '10.0.0.1' }]
  expect(await edit(source, undefined, taken)).toBe('computed')
  expect(events[0]).toMatchObject({ message: expect.stringContaining('is already used by node1') })
  expect(readdirSync(folder)).toEqual(['inventory.ts'])
})

test('the temporary file of an edit is readable only by its owner, and is deleted also after an error', async () => {
  let modes: number[] = []
  const failing = (): boolean => {
    modes = readdirSync(folder).map((name) => statSync(join(folder, name)).mode & 0o777)
    throw new Error('no')
  }
  const looking = `import { readdirSync, statSync } from 'node:fs'
const dir = import.meta.dirname
globalThis.seenModes = readdirSync(dir).toSorted().map((name) => [name.slice(0, 17), statSync(dir + '/' + name).mode & 0o777])
${source}`
  await expect(edit(looking, failing)).rejects.toThrow('no')
  expect((globalThis as { seenModes?: unknown }).seenModes).toEqual([
    ['.inventory.trial-', 0o600],
    ['inventory.ts', 0o640],
  ])
  expect(modes).toEqual([0o640])
  expect(readdirSync(folder)).toEqual(['inventory.ts'])
})

test('the file is not written if the user answers no, or if it has changed during the question', async () => {
  answer = false
  await expect(edit(source)).rejects.toMatchObject({ exitCode: 3 })
  expect(readFileSync(file, 'utf8')).toBe(source)
  answer = true
  file = join(folder, 'other.ts')
  atQuestion = () => writeFileSync(file, `${source}// mine`)
  await expect(edit(source)).rejects.toThrow(`${file} was changed meanwhile; nothing was written`)
  expect(readFileSync(file, 'utf8')).toBe(`${source}// mine`)
})

test('a file that is not UTF-8 is not edited', async () => {
  const text = Buffer.concat([Buffer.from(source), Buffer.from([0x2f, 0x2f, 0xe4, 0x0a])])
  await expect(edit(text as never, isThere)).rejects.toThrow(`${file}:10 is not valid UTF-8`)
  expect(readFileSync(file)).toEqual(text)
})

test.each([
  ['the file', (): void => chmodSync(file, 0o440)],
  ['its directory', (): void => chmodSync(folder, 0o500)],
])('an edit fails with exit code 2 if the user may not write %s', async (_, forbid) => {
  writeFileSync(file, source, { mode: 0o640 })
  forbid()
  const at = (path: string): string => JSON.stringify(new URL(`../../../src/${path}`, import.meta.url).href)
  const script = `
    const { editInventoryFile } = await import(${at('editing/edit.ts')})
    const { loadInventory } = await import(${at('inventory/load.ts')})
    const cluster = await loadInventory(${JSON.stringify(file)})
    const told = []
    const session = { cluster, emit: (event) => told.push(event), ask: { confirm: async () => told.push('asked') } }
    const error = await editInventoryFile(session, ${JSON.stringify(edits)}).catch((error) => error)
    console.log(JSON.stringify({ message: error.message, next: error.next, exitCode: error.exitCode, told }))`
  const node = [process.execPath, '--input-type=module', '-e', script]
  // Root ignores the file mode, unless this capability is dropped.
  const isRoot = process.getuid?.() === 0
  const [command = '', ...args] = isRoot
    ? ['setpriv', '--bounding-set', '-dac_override,-dac_read_search', ...node]
    : node
  const { stdout } = await promisify(execFile)(command, args)
  chmodSync(folder, 0o700)
  expect(JSON.parse(stdout)).toEqual({
    message: `this command edits the inventory ${file}, but you have no permission to write it`,
    next: expect.arrayContaining([`set nodes.node2.address: '10.0.0.9' (now '10.0.0.2')`]) as string[],
    exitCode: 2,
    told: [],
  })
  expect(readFileSync(file, 'utf8')).toBe(source)
})
