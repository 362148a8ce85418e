import { isDeepStrictEqual } from 'node:util'

import { isRecord } from '#base/is-record.ts'
import type { Inventory, MachineOptions, NodeOptions } from '#inventory/define.ts'
import { valueAtPath } from '#inventory/mistakes/describe.ts'
import { digestOf } from '../files.ts'
import { sortedText, type WrittenInventory } from '../inventory.ts'

export type InventoryValues = Record<string, unknown>

/**
 * The values of an inventory that describe the cluster, and so are the same for all administrators. They exclude the
 * logins, paths, programs and sources of secrets, which belong to one controller (a machine that runs etcd-deploy).
 */
export function sharedValues({ value, signerCa }: Pick<WrittenInventory, 'value' | 'signerCa'>): InventoryValues {
  const { ssh: _, binaries: __, state: ___, tls = {}, ...rest } = typed(value)
  delete tls.pki
  for (const node of Object.values(rest.nodes)) delete node.ssh
  if (tls.signer !== undefined) {
    delete tls.signer.signWith
    delete tls.signer.timeout
    // Compare the content of the external CA's file, not its path.
    if (signerCa !== undefined) tls.signer.ca = digestOf(Buffer.from(signerCa))
  }
  // Of the machines that receive client certificates, keep the address but not the login.
  replaceMachines({ tls }, ({ host, port }) => ({ host, ...(port !== undefined && { port }) }))
  replaceSecrets(rest, () => 'a secret')
  return { ...rest, tls }
}

export function digestOfValues(shared: InventoryValues): string {
  return digestOf(Buffer.from(sortedText(shared))).slice(0, 32)
}

/** A three-way merge of the changes that `winner` and `other` have made to `base`. In a conflict, `winner` decides. */
export function mergedValues<T>(base: unknown, winner: T, other: T): T {
  if (isDeepStrictEqual(winner, base)) return other
  if (!isRecord(winner) || !isRecord(other)) return winner
  const entries = Object.keys({ ...winner, ...other }).map((key) => [
    key,
    mergedValues(isRecord(base) ? base[key] : undefined, winner[key], other[key]),
  ])
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as T
}

/**
 * The reverse of `sharedValues`: builds a complete inventory from the `shared` values and this controller's inventory
 * (`ownValues`). What that lacks for new nodes, secrets and releases comes from a second complete inventory,
 * `otherValues`. `signer` has the local CA file and signing program for `tls.signer`.
 */
export function forController(
  shared: InventoryValues,
  ownValues: InventoryValues,
  otherValues: InventoryValues,
  signer: InventoryValues = {},
): InventoryValues {
  const sharedInventory = typed(shared)
  const localInventory = typed(ownValues)
  const otherInventory = typed(otherValues)
  const nodes = Object.entries(sharedInventory.nodes).map(([name, node]): [string, object] => [
    name,
    {
      ...node,
      ssh: loginOf(
        node,
        localInventory.nodes[name] ?? { ssh: commonLogin(localInventory) },
        otherInventory.nodes[name],
      ),
    },
  ])
  // Give each secret its source again, such as a file or a variable. `keep` is no source: it means that etcd keeps the
  // password that it has.
  replaceSecrets(sharedInventory, (path) =>
    [localInventory, otherInventory]
      .map((each) => valueAtPath(path, each).value)
      .find((source) => source !== undefined && source !== 'keep'),
  )
  // Give the machines that receive client certificates their local logins again.
  const machines = Object.values(localInventory.tls?.clients ?? {}).flatMap(({ deliver }) => deliver?.to ?? [])
  replaceMachines(
    sharedInventory,
    (machine, client) =>
      [...(localInventory.tls?.clients?.[client]?.deliver?.to ?? []), ...machines]
        .filter((each) => typeof each !== 'string')
        .find(({ host, port }) => host === machine.host && port === machine.port) ?? machine,
  )
  const tls = {
    ...sharedInventory.tls,
    pki: localInventory.tls?.pki,
    signer: sharedInventory.tls?.signer && { ...sharedInventory.tls.signer, ...signer },
  }
  // A local source of binaries that is tied to one release is useless after a change of `version`.
  const { binaries } =
    sharedInventory.version !== localInventory.version && isForOneRelease(localInventory.binaries)
      ? otherInventory
      : localInventory
  const hasTls = localInventory.tls !== undefined || JSON.stringify(tls) !== '{}'
  const parts = { nodes: Object.fromEntries(nodes), ssh: localInventory.ssh, binaries, state: localInventory.state }
  // The round trip through JSON drops the keys whose value is undefined.
  return JSON.parse(JSON.stringify({ ...sharedInventory, ...parts, tls: hasTls ? tls : undefined })) as InventoryValues
}

/** Copies the values and types them as an inventory. The cast is safe, as only a validated inventory is ever stored. */
function typed(values: InventoryValues): Inventory {
  return structuredClone(values) as unknown as Inventory
}

/**
 * A node's SSH options for this controller. For a new or moved node, host and port come from the other inventory, which
 * alone knows them.
 */
function loginOf(
  node: NodeOptions,
  localNode: NodeOptions | undefined,
  otherNode: NodeOptions | undefined,
): object | undefined {
  const addressOf = (each?: NodeOptions): string | undefined => each?.peer?.address ?? each?.address
  if (addressOf(node) === addressOf(localNode)) return localNode?.ssh
  const ssh = { ...localNode?.ssh, host: otherNode?.ssh?.host, port: otherNode?.ssh?.port }
  return JSON.stringify(ssh) === '{}' ? undefined : ssh
}

/**
 * The SSH options that all nodes have in common. A new node gets these if the inventory sets its logins node by node.
 */
function commonLogin({ nodes }: Inventory): InventoryValues {
  const [first = {}, ...others] = Object.values(nodes).map(({ ssh }): InventoryValues => ({ ...ssh }))
  const isCommon = ([key, value]: [string, unknown]): boolean =>
    others.every((each) => isDeepStrictEqual(each[key], value))
  return Object.fromEntries(Object.entries(first).filter(isCommon))
}

function isForOneRelease(binaries: unknown): boolean {
  if (!isRecord(binaries)) return false
  return ['file', 'folder', 'sha256'].some((key) => key in binaries) || Object.values(binaries).some(isForOneRelease)
}

/**
 * Replaces, in place, each machine to which a client certificate is delivered, unless it is given as a plain string.
 */
function replaceMachines(
  { tls }: Pick<Inventory, 'tls'>,
  replace: (machine: MachineOptions, client: string) => MachineOptions,
): void {
  for (const [client, { deliver }] of Object.entries(tls?.clients ?? {}))
    if (deliver !== undefined) deliver.to = deliver.to.map((to) => (typeof to === 'string' ? to : replace(to, client)))
}

function replaceSecrets(inventory: Inventory, replace: (path: string[]) => unknown): void {
  const replaceAt = (parent: string[], key: string): void => {
    const holder = valueAtPath(parent, inventory).value
    if (isRecord(holder) && holder[key] !== undefined && holder[key] !== 'keep') holder[key] = replace([...parent, key])
  }
  replaceAt(['auth', 'root'], 'password')
  for (const user of Object.keys(inventory.auth?.users ?? {})) replaceAt(['auth', 'users', user], 'password')
  for (const name of Object.keys((inventory.backup === false ? undefined : inventory.backup?.secrets) ?? {}))
    replaceAt(['backup', 'secrets'], name)
}
