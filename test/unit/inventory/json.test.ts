import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test } from 'vitest'

import type { DeployErrors } from '#base/errors.ts'
import { editInventoryFile } from '#editing/edit.ts'
import type { RunEvent } from '#engine/events.ts'
import { loadInventory, openInventory } from '#inventory/load.ts'
import { linesOf } from '#inventory/source/line-of.ts'
import { minimal, withNode } from './samples.ts'

let folder: string
let file: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-json-'))
  file = join(folder, 'inventory.json')
})
afterEach(() => rmSync(folder, { recursive: true }))

function write(inventory: unknown): void {
  writeFileSync(file, JSON.stringify(inventory, undefined, 2))
}

test('inventory.json is found from below, and may name its schema', async () => {
  write({ $schema: './inventory-file.json', ...minimal() })
  mkdirSync(join(folder, 'below'))
  const { cluster, source } = await openInventory(undefined, { cwd: join(folder, 'below'), connects: false })
  expect(cluster).toMatchObject({ name: 'prod', file })
  expect(linesOf(await source())(['nodes', 'node2', 'address'])).toBe(10)
})

test('an inventory.json of another program does not hide the inventory above', async () => {
  write(minimal())
  mkdirSync(join(folder, 'ansible'))
  writeFileSync(join(folder, 'ansible/inventory.json'), '{ "all": { "hosts": {} } }')
  expect((await openInventory(undefined, { cwd: join(folder, 'ansible'), connects: false })).file).toBe(file)
})

test('an empty inventory.json is named, and the inventory above is not used', async () => {
  write(minimal())
  mkdirSync(join(folder, 'below'))
  writeFileSync(join(folder, 'below/inventory.json'), '')
  await expect(loadInventory(undefined, { cwd: join(folder, 'below') })).rejects.toMatchObject({
    exitCode: 2,
    message: expect.stringContaining(join(folder, 'below/inventory.json')) as string,
  })
})

test('the name may be in capitals', async () => {
  file = join(folder, 'INVENTORY.JSON')
  write(minimal())
  const { cluster, source } = await openInventory(file, { connects: false })
  expect(cluster).toMatchObject({ name: 'prod', file })
  expect(linesOf(await source())(['nodes', 'node2', 'address'])).toBe(9)
})

test('an inventory module in the same directory comes first, because it may read the JSON', async () => {
  write(minimal({ cluster: 'json' }))
  writeFileSync(join(folder, 'etcd-deploy.config.mjs'), `export default ${JSON.stringify(minimal())}`)
  expect((await openInventory(undefined, { cwd: folder, connects: false })).cluster.name).toBe('prod')
})

test('a mistake is reported with its line', async () => {
  write(withNode({ adress: '10.0.0.2' }))
  const error = (await loadInventory(file, { connects: false }).catch((thrown: unknown) => thrown)) as DeployErrors
  expect(error.problems.map(({ message }) => message).join('\n')).toMatch(
    /inventory\.json:9: nodes\.node2\.adress: unknown key; did you mean address\?/,
  )
})

test('invalid JSON is reported with its line', async () => {
  writeFileSync(file, '{\n  "cluster": "prod",\n  nodes: {}\n}')
  await expect(loadInventory(file)).rejects.toMatchObject({
    message: expect.stringMatching(/inventory\.json:3: invalid JSON: /) as string,
    exitCode: 2,
  })
})

test.each([
  ['// of 2026\n{}', 'delete the comments: JSON has none'],
  ['{ "a": 1, /* port */ "b": 2 }', 'delete the comments: JSON has none'],
  ['{ "url": "http://a/b", }', 'delete the comma after the last entry, before } or ]'],
  ['```json\n{}\n```', 'delete the lines with ```'],
  ["{ 'a': 1 }", 'write " instead of \''],
])('invalid JSON is reported with the correction: %j', async (text, next) => {
  writeFileSync(file, text)
  await expect(loadInventory(file)).rejects.toMatchObject({ next: [next] })
})

test.each(['inventory.json', 'INVENTORY.JSON'])(
  'commands print their edits of %s instead of making them',
  async (name) => {
    file = join(folder, name)
    write(minimal())
    const before = readFileSync(file, 'utf8')
    const events: RunEvent[] = []
    const session = {
      cluster: await loadInventory(file, { connects: false }),
      emit: (event: RunEvent) => void events.push(event),
      ask: { confirm: never, typed: never, text: never, secret: never },
    }
    const edits = [{ path: ['version'], from: '3.6.18', to: '3.7.5' }]
    expect(await editInventoryFile(session, edits)).toEqual({ kind: 'computed' })
    expect(events).toEqual([
      {
        type: 'warning',
        message: `${file} was not edited: the program that generates it would undo the edit; change its input`,
        next: [`set version: '3.7.5' (now '3.6.18')`],
      },
    ])
    expect(readFileSync(file, 'utf8')).toBe(before)
  },
)

function never(): Promise<never> {
  throw new Error('no question is expected')
}
