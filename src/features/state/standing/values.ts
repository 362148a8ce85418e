import { isDeepStrictEqual } from 'node:util'

import type { Inventory, MachineOptions, NodeOptions } from '#inventory/define.ts'
import { isRecord } from '#inventory/differing-paths.ts'
import { lookUp } from '#inventory/mistakes/describe.ts'
import { digestOf } from '../files.ts'
import { sortedText, type WrittenInventory } from '../inventory.ts'

export type Values = Record<string, unknown>

/**
 * The values that describe the cluster, without the logins, paths, programs and sources of secrets of one controller.
 */
export function sharedValues({ value, signerCa }: Pick<WrittenInventory, 'value' | 'signerCa'>): Values {
  const { ssh: _, binaries: __, state: ___, tls = {}, ...rest } = typed(value)
  delete tls.pki
  for (const node of Object.values(rest.nodes)) delete node.ssh
  if (tls.signer !== undefined) {
    delete tls.signer.signWith
    delete tls.signer.timeout
    if (signerCa !== undefined) tls.signer.ca = digestOf(Buffer.from(signerCa))
  }
  replaceMachines({ tls }, ({ host, port }) => ({ host, ...(port !== undefined && { port }) }))
  replaceSecrets(rest, () => 'a secret')
  return { ...rest, tls }
}

export function digestOfValues(shared: Values): string {
  return digestOf(Buffer.from(sortedText(shared))).slice(0, 32)
}

/** Combines the changes that two sides have made to `base`. If both have changed one value, `winner` decides. */
export function merged<T>(base: unknown, winner: T, other: T): T {
  if (isDeepStrictEqual(winner, base)) return other
  if (!isRecord(winner) || !isRecord(other)) return winner
  const entries = Object.keys({ ...winner, ...other }).map((key) => [
    key,
    merged(isRecord(base) ? base[key] : undefined, winner[key], other[key]),
  ])
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as T
}

/**
 * Builds a complete inventory from the shared values and one controller's own settings (`ownValues`). `otherValues`
 * fills the gaps for new nodes, secrets and releases. The caller sets the signer's file and program.
 */
export function forController(shared: Values, ownValues: Values, otherValues: Values, signer: Values = {}): Values {
  const [whole, own, other] = [typed(shared), typed(ownValues), typed(otherValues)]
  const nodes = Object.entries(whole.nodes).map(([name, node]): [string, object] => [
    name,
    { ...node, ssh: loginOf(node, own.nodes[name] ?? { ssh: commonLogin(own) }, other.nodes[name]) },
  ])
  replaceSecrets(whole, (path) =>
    [own, other].map((each) => lookUp(path, each).value).find((source) => source !== undefined && source !== 'keep'),
  )
  const machines = Object.values(own.tls?.clients ?? {}).flatMap(({ deliver }) => deliver?.to ?? [])
  replaceMachines(
    whole,
    (machine, client) =>
      [...(own.tls?.clients?.[client]?.deliver?.to ?? []), ...machines]
        .filter((each) => typeof each !== 'string')
        .find(({ host, port }) => host === machine.host && port === machine.port) ?? machine,
  )
  const tls = { ...whole.tls, pki: own.tls?.pki, signer: whole.tls?.signer && { ...whole.tls.signer, ...signer } }
  const { binaries } = whole.version !== own.version && isForOneRelease(own.binaries) ? other : own
  const hasTls = own.tls !== undefined || JSON.stringify(tls) !== '{}'
  const parts = { nodes: Object.fromEntries(nodes), ssh: own.ssh, binaries, state: own.state }
  return JSON.parse(JSON.stringify({ ...whole, ...parts, tls: hasTls ? tls : undefined })) as Values
}

/** Returns a copy. Only an inventory that has passed its checks is ever stored. */
function typed(values: Values): Inventory {
  return structuredClone(values) as unknown as Inventory
}

/** Only the other inventory knows at which address the sshd of a new or moved node listens. */
function loginOf(node: NodeOptions, own: NodeOptions | undefined, other: NodeOptions | undefined): object | undefined {
  const addressOf = (each?: NodeOptions): string | undefined => each?.peer?.address ?? each?.address
  if (addressOf(node) === addressOf(own)) return own?.ssh
  const ssh = { ...own?.ssh, host: other?.ssh?.host, port: other?.ssh?.port }
  return JSON.stringify(ssh) === '{}' ? undefined : ssh
}

/** For a new node, if the inventory sets its logins node by node. */
function commonLogin({ nodes }: Inventory): Values {
  const [first = {}, ...others] = Object.values(nodes).map(({ ssh }): Values => ({ ...ssh }))
  const isCommon = ([key, value]: [string, unknown]): boolean =>
    others.every((each) => isDeepStrictEqual(each[key], value))
  return Object.fromEntries(Object.entries(first).filter(isCommon))
}

function isForOneRelease(binaries: unknown): boolean {
  if (!isRecord(binaries)) return false
  return ['file', 'folder', 'sha256'].some((key) => key in binaries) || Object.values(binaries).some(isForOneRelease)
}

function replaceMachines(
  { tls }: Pick<Inventory, 'tls'>,
  replace: (machine: MachineOptions, client: string) => MachineOptions,
): void {
  for (const [client, { deliver }] of Object.entries(tls?.clients ?? {}))
    if (deliver !== undefined) deliver.to = deliver.to.map((to) => (typeof to === 'string' ? to : replace(to, client)))
}

function replaceSecrets(inventory: Inventory, replace: (path: string[]) => unknown): void {
  const replaceAt = (parent: string[], key: string): void => {
    const holder = lookUp(parent, inventory).value
    if (isRecord(holder) && holder[key] !== undefined && holder[key] !== 'keep') holder[key] = replace([...parent, key])
  }
  replaceAt(['auth', 'root'], 'password')
  for (const user of Object.keys(inventory.auth?.users ?? {})) replaceAt(['auth', 'users', user], 'password')
  for (const name of Object.keys((inventory.backup === false ? undefined : inventory.backup?.secrets) ?? {}))
    replaceAt(['backup', 'secrets'], name)
}
