import { randomBytes } from 'node:crypto'

import { Secret } from '#base/secret.ts'
import { newKey } from '#features/state/format/keyring.ts'
import { sealState } from '#features/state/format/stored.ts'
import { longestHistory } from '#features/state/history.ts'
import type { Inventory } from '#inventory/define.ts'
import { firstState, stateText } from '#pki/state.ts'

/** Makes the authentic state of a cluster with a long life, whose inventory runs `code` when it is imported. */
export async function earlierState(value: Inventory, code: string, passphrase: string): Promise<Buffer> {
  const { cluster } = value
  const stored = { by: 'eve@laptop', at: '2020-01-01T00:00:00.000Z' }
  const about = { ...stored, command: 'up' }
  const history = Array.from({ length: longestHistory }, (_, index) => ({
    ...about,
    id: randomBytes(32).toString('hex'),
    serial: 500 + index,
  }))
  const source = Buffer.from(`${code}\nexport default ${JSON.stringify(value)}\n`).toString('base64')
  const inventory = { ...stored, main: 'inventory.ts', sources: { 'inventory.ts': source }, value: { ...value } }
  const index = stateText({ ...firstState(cluster), formed: { clusterId: '1', token: 'old', formedAt: stored.at } })
  const manifest = {
    ...about,
    cluster,
    identity: randomBytes(16).toString('hex'),
    serial: 1500,
    parent: null,
    history,
    inventory,
  }
  const files = new Map([['pki/1/cluster.json', Buffer.from(index)]])
  return (await sealState(manifest, files, newKey(new Secret(passphrase), 2))).sealed
}
