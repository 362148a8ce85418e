import { basename, resolve } from 'node:path'

import { DeployError, refusedError, usageError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { layoutOf } from '#deployed/layout.ts'
import { sharedStatePath, sharedStatePattern, sharedStatesIn } from '#deployed/shared-state-path.ts'
import { askForInventory, type Raw } from '#editing/answers.ts'
import { recommendedRelease } from '#etcd/releases/named-releases.ts'
import { parseJump } from '#inventory/jump-text.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import { parseBootstrapMarker } from '#observe/parse/files.ts'
import { closeAll, connectToAll } from '#session/connect.ts'
import type { OpenedState } from '../format/stored.ts'
import { entryText, headsOf, isOfSameCluster } from '../history.ts'
import { HostStateFiles } from '../hosts/shelves.ts'
import { refuseLocked, survey, wrongStatePassphrase, type StateIdsByHost } from '../sync/survey.ts'
import { clusterFromValues } from './resolved.ts'
import type { Takeover } from './session.ts'

export interface DiscoveredStates {
  /** All states that were read, the newest first. */
  states: [OpenedState, ...OpenedState[]]
  /** The ID of the state on each host in the inventory of the newest one. */
  held: StateIdsByHost
  nodes: string[]
  /** The ID of the etcd cluster whose member the first host has, if it has one. */
  clusterId: string | undefined
}

/**
 * Finds the newest shared state (the encrypted copy of `pki/` and the inventory) for a machine that has no inventory
 * yet. Reads the state on one host, and then on all hosts of that state's inventory, until no host has a newer state.
 * No code from any of these states is run.
 */
export async function findStates(
  takeover: Takeover,
  address: string,
  sudo: string | undefined,
): Promise<DiscoveredStates> {
  const { host, port } = parseJump(address)
  const login = await resolveLogin(takeover, address, sudo)
  // Connecting needs an inventory, so make one up for this host. Its names and its version do not matter.
  const placeholder = { cluster: 'found', version: recommendedRelease, nodes: { host: { address: host } } }
  const { first, clusterId } = await firstState(
    takeover,
    host,
    clusterFromValues({ ...placeholder, ssh: { ...login, ...(port && { port }) } }, inventoryPath()),
  )
  let statesRead = [first]
  for (let newest = first; ;) {
    const cluster = clusterFromValues(withLogin(newest.inventory.value, login), inventoryPath())
    const { opened, held } = await statesOn(takeover, cluster, statesRead)
    refuseForeign(host, first, opened)
    statesRead = [...statesRead, ...opened]
    const [newestAfterRound = newest] = headsOf(statesRead)
    const nodes = cluster.nodes.map(({ name }) => name)
    // Another round is needed only if a newer state may name other hosts.
    if (newestAfterRound === newest || hostSettingsText(newestAfterRound) === hostSettingsText(newest))
      return {
        states: [newestAfterRound, ...statesRead.filter((each) => each !== newestAfterRound)],
        held,
        nodes,
        clusterId,
      }
    newest = newestAfterRound
  }
}

/** Downloads and decrypts the state on the host that the user has named. */
async function firstState(
  takeover: Takeover,
  address: string,
  placeholderCluster: Cluster,
): Promise<{ first: OpenedState; clusterId: string | undefined }> {
  const { options, vault, signal } = takeover
  const nodes = placeholderCluster.nodes.map((node) => ({ ...node, name: address }))
  const connections = await connectToAll({ ...placeholderCluster, nodes }, undefined, takeover)
  try {
    const stateFilesAt = (path: string): HostStateFiles =>
      new HostStateFiles({ connections, signal, timeoutMs: commandTimeout(placeholderCluster) }, path)
    const list = { text: `for file in ${sharedStatePattern}; do [ ! -f "$file" ] || echo "$file"; done` }
    const paths = sharedStatesIn(await stateFilesAt('').run(address, 'look for a shared state', list))
    // Each file is named after its cluster. Without `--cluster`, all of them match.
    const [path, secondMatch] = paths.filter((each) => [undefined, basename(each, '.age')].includes(options.cluster))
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
    if (path === undefined || secondMatch !== undefined)
      throw usageError(`${address} has the shared state of: ${names}`, 'choose one with --cluster NAME')
    const state = await vault.open(await stateFilesAt(path).download(address))
    if (state === 'locked') throw wrongStatePassphrase(`on ${address}`)
    if (state !== 'damaged' && state.cluster === basename(path, '.age')) {
      // The host's bootstrap marker has the ID of the etcd cluster that it belongs to.
      const marker = layoutOf(clusterFromValues(state.inventory.value, inventoryPath())).formed
      const read = { text: '[ ! -f "$1" ] || head -c 65536 -- "$1"', args: [marker] }
      const { clusterId } = parseBootstrapMarker(
        await stateFilesAt('').run(address, 'read the ID of its cluster', read),
      )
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
function refuseForeign(host: string, first: OpenedState, others: readonly OpenedState[]): void {
  const other = others.find((state) => !isOfSameCluster(state, first))
  if (other === undefined) return
  throw refusedError({
    code: 'state-foreign',
    message: `this host and others have the states of different clusters with the name ${first.cluster}`,
    host,
    answered: `this host: ${entryText(first)}\nanother host: ${entryText(other)}`,
    next: 'fetch it from another host of the cluster, when most hosts are reachable',
  })
}

/** Reads the states on all hosts of `cluster`. `opened` has those that are not among the `known` ones. */
async function statesOn(
  takeover: Takeover,
  cluster: Cluster,
  known: readonly OpenedState[],
): Promise<{ opened: OpenedState[]; held: StateIdsByHost }> {
  const { emit, vault, signal } = takeover
  const connections = await connectToAll(cluster, undefined, takeover)
  try {
    const hostStorage = new HostStateFiles(
      { connections, signal, timeoutMs: commandTimeout(cluster) },
      sharedStatePath(cluster),
    )
    const holdings = await hostStorage.readIds()
    const surveyed = await survey(
      { cluster: cluster.name, size: cluster.nodes.length, shelves: hostStorage, vault },
      holdings,
      known,
    )
    refuseLocked(surveyed, holdings, cluster.nodes.length)
    for (const [host, each] of connections) {
      const why = each.kind === 'unreachable' ? `: ${each.error.message}` : ''
      if (!holdings.has(host)) emit({ type: 'warning', host, message: `could not read its shared state${why}` })
    }
    for (const host of [...surveyed.locked, ...surveyed.damaged, ...surveyed.foreign]) {
      const fault = surveyed.foreign.includes(host) ? 'is of another cluster with this name' : 'does not open'
      emit({ type: 'warning', host, message: `its copy of the shared state ${fault}, and is ignored` })
      holdings.delete(host)
    }
    return { opened: surveyed.opened, held: holdings }
  } finally {
    closeAll(connections)
  }
}

/** The `ssh` of an inventory, from the flags that `init` has too. */
async function resolveLogin({ options }: Takeover, address: string, sudo: string | undefined): Promise<Raw> {
  const { host, user = options.sshUser } = parseJump(address)
  const sshFlags = {
    ...(user && { sshUser: user }),
    ...(options.sshKey && { sshKey: options.sshKey }),
    ...(sudo && { sshSudo: sudo }),
  }
  const problemsOf = (raw: Raw) => {
    const examination = examineInventory(raw, { file: inventoryPath(), connects: true })
    return examination.kind === 'wrong' ? examination.problems : []
  }
  const context = { file: inventoryPath(), ask: undefined, problemsOf, print: () => {} }
  // Let the code of `init` check the flags and build the section. It asks nothing here, and the names are placeholders.
  const raw = await askForInventory({ ...sshFlags, cluster: 'found', etcd: recommendedRelease, nodes: host }, context)
  return (raw['ssh'] ?? {}) as Raw
}

/**
 * Puts this user's login into the values of a stored inventory. Drops the stored SSH key, which is that of another
 * administrator: without `--ssh-key`, the usual keys are tried.
 */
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

function hostSettingsText({ inventory: { value } }: OpenedState): string {
  return JSON.stringify([value['nodes'], value['ssh'], value['service']])
}

function inventoryPath(): string {
  return resolve('inventory.ts')
}
