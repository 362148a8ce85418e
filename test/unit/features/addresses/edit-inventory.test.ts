import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeEach, expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import type { UnmanagedMember } from '#etcd/found-member.ts'
import { editMoves } from '#features/addresses/edit-inventory.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Endpoints, Node } from '#inventory/model.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'

let file: string
let events: RunEvent[]

beforeEach(() => {
  file = join(mkdtempSync(join(tmpdir(), 'edit-moves-')), 'inventory.ts')
  events = []
})

const at = (address: string): Endpoints => ({
  peer: { address, port: 2380, listen: address },
  client: { address, port: 2379, listen: address, advertise: [address] },
})

/** Moves node2 from 10.0.0.2 to 10.0.0.9. `node2`: its entry in the file before the edit. */
async function edited(node2: string, more: Partial<Node> = {}) {
  const text = `const { old } = { old: '10.0.0.2' }
export default {
  cluster: 'prod',
  version: '${usualRelease}',
  nodes: { node1: { address: '10.0.0.1' }, node2: ${node2} },
}
`
  writeFileSync(file, text)
  const loaded = await loadInventory(file, { connects: false })
  const session = {
    cluster: { ...loaded, nodes: loaded.nodes.map((node) => ({ ...node, ...more })) },
    emit: (event: RunEvent) => void events.push(event),
    ask: { confirm: () => Promise.resolve(true) } as never,
  }
  const { kind, cluster } = await editMoves(session, [{ node: 'node2', from: at('10.0.0.2'), to: at('10.0.0.9') }])
  const { sans, found } = cluster.nodes.find(({ name }) => name === 'node2') ?? {}
  return { outcome: kind, text: readFileSync(file, 'utf8').replace(text, ''), sans, found }
}

test('an inventory that has only the new address is not edited', async () => {
  expect(await edited(`{ address: '10.0.0.9' }`)).toMatchObject({ outcome: 'edited', text: '' })
  expect(events).toEqual([])
})

test('the rest of the old addresses is replaced after a partial edit by hand', async () => {
  const { outcome, text, sans } = await edited(`{ address: '10.0.0.9', sans: ['10.0.0.2'], ssh: { host: '10.0.0.2' } }`)
  expect(outcome).toBe('edited')
  expect(text).toContain(`{ address: '10.0.0.9', sans: ['10.0.0.9'], ssh: { host: '10.0.0.9' } }`)
  // The same run issues certificates for these names.
  expect(sans).toEqual(['10.0.0.9'])
})

test('the edited cluster still knows the members that another tool runs', async () => {
  const found = { pid: 7 } as unknown as UnmanagedMember
  expect(await edited(`{ address: '10.0.0.2' }`, { found })).toMatchObject({ outcome: 'edited', found })
})

test('if code computes another use of the old address, the command prints the edit, but the operation can end', async () => {
  expect(await edited(`{ address: '10.0.0.9', sans: [old] }`)).toMatchObject({ outcome: 'edited', text: '' })
  expect(events).toMatchObject([{ type: 'warning', next: [`set nodes.node2.sans[0]: '10.0.0.9' (now '10.0.0.2')`] }])
})

test('if code computes the address, the command prints the edit, and the operation stays open', async () => {
  expect(await edited(`{ address: old }`)).toMatchObject({ outcome: 'computed', text: '' })
  expect(events).toMatchObject([{ type: 'warning' }])
})
