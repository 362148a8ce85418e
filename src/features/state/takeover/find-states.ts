import { basename, resolve } from 'node:path'

import { DeployError, refusedError, usageError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { layoutOf } from '#deployed/layout.ts'
import { sharedStatePath, sharedStatePattern, sharedStatesIn } from '#deployed/shared-state-path.ts'
import { answersOf, type Raw } from '#editing/answers.ts'
import { parseJump } from '#inventory/jump-text.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import { readFormed } from '#observe/parse/files.ts'
import { closeAll, connectToAll } from '#session/connect.ts'
import type { Opened } from '../format/stored.ts'
import { entryText, headsOf, isSameCluster } from '../history.ts'
import { HostShelves } from '../hosts/shelves.ts'
import { refuseLocked, survey, wrongPassphrase, type Holdings } from '../sync/survey.ts'
import { resolved } from './resolved.ts'
import type { Takeover } from './session.ts'

export interface FoundStates {
  /** All states that were read, the newest first. */
  states: [Opened, ...Opened[]]
  /** Of the hosts in the inventory of the newest one. */
  held: Holdings
  nodes: string[]
  /** The ID of the etcd cluster whose member the first host has, if it has one. */
  clusterId: string | undefined
}

/**
 * Reads the state on one host, and then on all hosts of that state's inventory, until no host has a newer state. No
 * code from any of these states is run.
 */
export async function findStates(takeover: Takeover, address: string, sudo: string | undefined): Promise<FoundStates> {
  const { host, port } = parseJump(address)
  const login = await loginOf(takeover, address, sudo)
  const only = { cluster: 'found', version: '3.6.18', nodes: { host: { address: host } } }
  const { first, clusterId } = await firstState(
    takeover,
    host,
    resolved({ ...only, ssh: { ...login, ...(port && { port }) } }, place()),
  )
  let all = [first]
  for (let newest = first; ;) {
    const cluster = resolved(withLogin(newest.inventory.value, login), place())
    const { opened, held } = await statesOn(takeover, cluster, all)
    refuseForeign(host, first, opened)
    all = [...all, ...opened]
    const [head = newest] = headsOf(all)
    const nodes = cluster.nodes.map(({ name }) => name)
    if (head === newest || hostsText(head) === hostsText(newest))
      return { states: [head, ...all.filter((each) => each !== head)], held, nodes, clusterId }
    newest = head
  }
}

async function firstState(
  takeover: Takeover,
  address: string,
  stand: Cluster,
): Promise<{ first: Opened; clusterId: string | undefined }> {
  const { options, vault, signal } = takeover
  const nodes = stand.nodes.map((node) => ({ ...node, name: address }))
  const connections = await connectToAll({ ...stand, nodes }, undefined, takeover)
  try {
    const shelvesFor = (path: string): HostShelves =>
      new HostShelves({ connections, signal, timeoutMs: commandTimeout(stand) }, path)
    const list = { text: `for file in ${sharedStatePattern}; do [ ! -f "$file" ] || echo "$file"; done` }
    const paths = sharedStatesIn(await shelvesFor('').run(address, 'look for a shared state', list))
    const [path, other] = paths.filter((each) => [undefined, basename(each, '.age')].includes(options.cluster))
    const names = paths.map((each) => basename(each, '.age')).join(', ')
    if (path === undefined && paths.length === 0)
      throw new DeployError({
        code: 'state-missing',
        message: 'this host has no shared state',
        host: address,
        tried: `list ${sharedStatePattern}`,
        next: [
          'try another host of the cluster',
          `a cluster has one only if its inventory has state: ${manual('docs/shared-state.md')}`,
        ],
      })
    if (path === undefined || other !== undefined)
      throw usageError(`${address} has the shared state of: ${names}`, 'choose one with --cluster NAME')
    const state = await vault.open(await shelvesFor(path).download(address))
    if (state === 'locked') throw wrongPassphrase(`on ${address}`)
    if (state !== 'damaged' && state.cluster === basename(path, '.age')) {
      const marker = layoutOf(resolved(state.inventory.value, place())).formed
      const read = { text: '[ ! -f "$1" ] || head -c 65536 -- "$1"', args: [marker] }
      const { clusterId } = readFormed(await shelvesFor('').run(address, 'read the ID of its cluster', read))
      return { first: state, clusterId: /^[\da-f]{1,16}$/.test(clusterId) ? clusterId : undefined }
    }
    throw refusedError({
      message: 'the shared state on this host is damaged or forged',
      host: address,
      next: 'fetch it from another host of the cluster',
    })
  } finally {
    closeAll(connections)
  }
}

/**
 * The first host may have the state of an earlier cluster with the same name and passphrase. The inventory of that
 * state must not be run.
 */
function refuseForeign(host: string, first: Opened, others: readonly Opened[]): void {
  const other = others.find((state) => !isSameCluster(state, first))
  if (other === undefined) return
  throw refusedError({
    code: 'state-foreign',
    message: `this host and others have the states of different clusters with the name ${first.cluster}`,
    host,
    answered: `this host: ${entryText(first)}\nanother host: ${entryText(other)}`,
    next: 'fetch it from another host of the cluster, when most hosts are reachable',
  })
}

async function statesOn(
  takeover: Takeover,
  cluster: Cluster,
  known: readonly Opened[],
): Promise<{ opened: Opened[]; held: Holdings }> {
  const { emit, vault, signal } = takeover
  const connections = await connectToAll(cluster, undefined, takeover)
  try {
    const shelves = new HostShelves(
      { connections, signal, timeoutMs: commandTimeout(cluster) },
      sharedStatePath(cluster),
    )
    const held = await shelves.readIds()
    const found = await survey({ cluster: cluster.name, size: cluster.nodes.length, shelves, vault }, held, known)
    refuseLocked(found, held, cluster.nodes.length)
    for (const [host, each] of connections) {
      const why = each.kind === 'unreachable' ? `: ${each.error.message}` : ''
      if (!held.has(host)) emit({ type: 'warning', host, message: `could not read its shared state${why}` })
    }
    for (const host of [...found.locked, ...found.damaged, ...found.foreign]) {
      const fault = found.foreign.includes(host) ? 'is of another cluster with this name' : 'does not open'
      emit({ type: 'warning', host, message: `its copy of the shared state ${fault}, and is ignored` })
      held.delete(host)
    }
    return { opened: found.opened, held }
  } finally {
    closeAll(connections)
  }
}

/** The `ssh` of an inventory, from the flags that `init` has too. */
async function loginOf({ options }: Takeover, address: string, sudo: string | undefined): Promise<Raw> {
  const { host, user = options.sshUser } = parseJump(address)
  const given = {
    ...(user && { sshUser: user }),
    ...(options.sshKey && { sshKey: options.sshKey }),
    ...(sudo && { sshSudo: sudo }),
  }
  const problemsOf = (raw: Raw) => {
    const found = examineInventory(raw, { file: place(), connects: true })
    return found.kind === 'wrong' ? found.problems : []
  }
  const context = { file: place(), ask: undefined, problemsOf, print: () => {} }
  const raw = await answersOf({ ...given, cluster: 'found', etcd: '3.6.18', nodes: host }, context)
  return (raw['ssh'] ?? {}) as Raw
}

/** The key in the inventory is that of another administrator. Without `--ssh-key`, the usual keys are tried. */
function withLogin(value: Raw, login: Raw): Raw {
  const replaced = (ssh: unknown): Raw => {
    const { key: _, passphrase: __, ...rest } = (ssh ?? {}) as Raw
    return { ...rest, ...login }
  }
  const nodes = Object.entries(value['nodes'] as Record<string, Raw>)
  return {
    ...value,
    ssh: replaced(value['ssh']),
    nodes: Object.fromEntries(nodes.map(([name, node]) => [name, { ...node, ssh: replaced(node['ssh']) }])),
  }
}

function hostsText({ inventory: { value } }: Opened): string {
  return JSON.stringify([value['nodes'], value['ssh'], value['service']])
}

function place(): string {
  return resolve('inventory.ts')
}
