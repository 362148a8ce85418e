import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { Ajv } from 'ajv'
import { afterAll, afterEach, beforeEach, expect, test, vi } from 'vitest'

import type { JsonOutput } from '#cli/json-output.ts'
import { connectAll } from '#host/connect.ts'
import { loadInventory } from '#inventory/load.ts'
import { jsonSchemas } from '../../../packaging/json-schemas.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { FakeCluster } from '../../unit/cli/fake-cluster.ts'
import { inventoryFile, localHost, toldBy } from '../../unit/cli/local-hosts.ts'
import { databaseFile, keyValue, revisionKey, sealed } from '../../unit/etcd/bbolt-file.ts'
import { madePki, site } from '../../unit/features/certificates/certs/run.ts'

vi.mock('#host/connect.ts')
vi.mock('#snapshots/take.ts', () => ({
  takeSnapshot: (_: unknown, file: string) =>
    Promise.resolve({ file, member: 'node1', revision: undefined, sizeBytes: 1, sha256: '0' }),
}))

const schemas = jsonSchemas()
const ajv = new Ajv({ allowUnionTypes: true })
const directory = mkdtempSync(join(tmpdir(), 'json-output-'))
const inventory = inventoryFile({ tls: { mode: 'off' } })
const snapshot = join(directory, 'snapshot.db')
const items: [Buffer, Buffer][] = [[revisionKey(7), keyValue('a', 'value')]]
writeFileSync(snapshot, sealed(databaseFile({ buckets: [{ name: 'key', as: 'leaf', items }] })))

beforeEach(async () => {
  vi.stubEnv('XDG_STATE_HOME', directory)
  const fake = new FakeCluster(await loadInventory(inventory, { connects: false }))
  vi.mocked(connectAll).mockImplementation((targets) => Promise.resolve(fake.connections(targets.keys())))
})
afterEach(() => vi.unstubAllEnvs())
afterAll(() => rmSync(directory, { recursive: true }))

/** Closed schemas, so that a printed key without a type fails the test. */
const checks = Object.fromEntries(
  Object.entries(schemas).map(([name, schema]) => [name, ajv.compile(closed(schema))]),
) as Record<keyof JsonOutput, ReturnType<typeof ajv.compile>>

function closed(schema: object): object {
  return JSON.parse(JSON.stringify(schema), (_, value: unknown) =>
    isObjectSchema(value) ? { additionalProperties: false, ...value } : value,
  ) as object
}

function isObjectSchema(value: unknown): value is object {
  return typeof value === 'object' && value !== null && 'type' in value && value.type === 'object'
}

/** Checks each printed line against its schema, and returns the types of the lines. */
async function printedTypes(name: keyof JsonOutput, args: string[]): Promise<string[]> {
  const { stdout } = await toldBy([...args, '--json'])
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { type: string })
  for (const line of lines) {
    const check = checks[name]
    expect(check(line), `${JSON.stringify(line)}\n${ajv.errorsText(check.errors)}`).toBe(true)
  }
  return lines.map(({ type }) => type)
}

test.each<[keyof JsonOutput, string[], string]>([
  ['events', ['up', inventory, '--yes'], 'run-end'],
  ['plan', ['plan', inventory], 'plan'],
  ['status', ['status', inventory], 'status'],
  ['status', ['status', inventory, inventory], 'status'],
  ['member-list', ['member', 'list', '-i', inventory], 'members'],
  ['endpoints', ['endpoints', inventory], 'endpoints'],
  ['inventory', ['inventory', inventory], 'inventory'],
  ['snapshot-save', ['snapshot', 'save', join(directory, 'new.db'), '-i', inventory], 'snapshot'],
  ['snapshot-status', ['snapshot', 'status', snapshot], 'snapshot-status'],
  ['space', ['space', inventory], 'space'],
  ['exec-rolling', ['exec', '--rolling', '--continue', '-i', inventory], 'run-end'],
  ['logs', ['logs', inventory], 'end'],
])('%s: the output of %j matches its schema', async (name, args, type) => {
  expect(await printedTypes(name, args)).toContain(type)
})

test('the output of certs list matches its schema', async () => {
  const at = site()
  await madePki(at)
  expect(await printedTypes('certs-list', ['certs', 'list', '--local', '-i', at.inventory])).toEqual(['certificates'])
})

test('the output of init matches its schema', async () => {
  const nodes = ['--cluster', 'prod', '--etcd', usualRelease, '--nodes', '10.0.0.1 10.0.0.2 10.0.0.3', '--no-try']
  expect(await printedTypes('init', ['init', join(directory, 'inventory.ts'), ...nodes])).toEqual(['init'])
})

test('the output of exec matches its schema', async () => {
  vi.mocked(connectAll).mockImplementation((targets) =>
    Promise.resolve(new Map([...targets.keys()].map((name) => [name, localHost(name)]))),
  )
  const { stdout } = await toldBy(['exec', '--json', '--on', 'node1', '-i', inventory, '--', 'echo', 'hi'])
  const lines = stdout.trim().split('\n')
  expect(lines).toHaveLength(3)
  for (const line of lines) expect(checks.exec(JSON.parse(line)), line).toBe(true)
})

test.each(Object.keys(schemas) as (keyof JsonOutput)[])('%s: an error matches its schema', async (name) => {
  expect(await printedTypes(name, ['status', `${inventory}.missing.ts`])).toEqual(['error'])
})

test('a line without a required key does not match its schema', async () => {
  const { stdout } = await toldBy(['member', 'list', '--json', '-i', inventory])
  const line = JSON.parse(stdout) as { members: { healthy?: boolean }[] }
  expect(checks['member-list'](line)).toBe(true)
  delete line.members[0]?.healthy
  expect(checks['member-list'](line)).toBe(false)
})
