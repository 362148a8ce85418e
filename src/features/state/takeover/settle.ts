import { existsSync } from 'node:fs'
import { relative, resolve } from 'node:path'

import { refusedError, usageError } from '#base/errors.ts'
import { secretText } from '#inventory/explain/entry.ts'
import { loadInventory } from '#inventory/load.ts'
import { pathText } from '#inventory/mistakes/describe.ts'
import type { Cluster, SecretSource } from '#inventory/model.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { withStoredState } from '#session/load-cluster.ts'
import type { OpenedState } from '../format/stored.ts'
import { entryText, isOfSameCluster } from '../history.ts'
import { writtenInventory } from '../inventory.ts'
import { LocalCopy } from '../local/copy.ts'
import { partsOf, reportFetched } from '../run/parts.ts'
import { agreementRecord } from '../standing/compare.ts'
import type { StateIdsByHost } from '../sync/survey.ts'
import { clusterFromValues } from './resolved.ts'
import type { Takeover } from './session.ts'
import { writeInventory, type InventoryOverrides } from './write-inventory.ts'

/**
 * Sets up the current directory to manage an existing cluster: writes the inventory and `pki/` from the shared state,
 * an encrypted copy of both. `states` has the decrypted versions of it, the newest first. `holdings` has the ID of each
 * host's version, if hosts were read.
 */
export async function setUpController(
  takeover: Takeover,
  states: readonly [OpenedState, ...OpenedState[]],
  overrides: InventoryOverrides,
  holdings: StateIdsByHost = new Map(),
): Promise<Cluster> {
  const { emit, reveal, vault, command } = takeover
  const [newest] = states
  refuseOtherCluster(newest)
  const { file, isNew } = await writeInventory(newest.inventory, overrides, emit)
  const cluster = await loadInventory(file, { connects: false })
  const { state } = withStoredState(cluster, reveal)
  if (cluster.name !== newest.cluster)
    throw usageError(`${file} describes the cluster ${cluster.name}, not ${newest.cluster}`, 'use an empty directory')
  // `replica` installs the newest state as `pki/`. `local` holds this machine's notes about the shared state.
  const { local, replica } = partsOf({ ...takeover, cluster, state, connections: new Map() }, command, vault)
  for (const [host, id] of holdings) replica.held.set(host, id)
  const fetched = await replica.fetch(states)
  reportFetched(emit, fetched)
  if (fetched === undefined && replica.base !== undefined)
    emit({ type: 'note', message: `this directory already has the shared ${entryText(replica.base)}` })
  // Remember that the new file matches the stored inventory, as the base for later comparisons.
  if (isNew) await local.update(agreementRecord(newest.inventory, writtenInventory(cluster)))
  reportNeeds(emit, cluster)
  return cluster
}

export function reportNeeds(emit: Takeover['emit'], cluster: Cluster): void {
  const lines = missingSecretsAndFiles(cluster)
  if (lines.length > 0)
    emit({ type: 'note', message: 'the inventory still needs these secrets and files, which are in no state:', lines })
}

/** The value of `-i` for this inventory. Undefined if commands find it by themselves. */
export function inventoryOption({ file }: Cluster): string | undefined {
  const name = relative('', file)
  return /^((inventory|etcd-deploy\.config)\.m?[jt]s|inventory\.json)$/.test(name) ? undefined : name
}

/** Lists the secrets and files of the inventory that this controller lacks. */
export function missingSecretsAndFiles(cluster: Cluster): string[] {
  const { state, file, binaries } = cluster
  const examined = examineInventory(state?.declared, { file, connects: true })
  const inventoryProblems =
    examined.kind === 'wrong' ? examined.problems.map(({ path, reason }) => `${pathText(path)}: ${reason}`) : []
  const missingSecrets = sourcesIn({ ...cluster, state: state?.passphrase }).flatMap((source) => {
    if (source.from === 'prompt') return [`${source.label} (asked for)`]
    const isAvailable = source.from === 'env' ? (process.env[source.name] ?? '') !== '' : existsSync(source.path)
    return isAvailable ? [] : [secretText(source)]
  })
  const missingBinaries = ('kind' in binaries ? [binaries] : Object.values(binaries)).flatMap((source) =>
    (source.kind === 'file' || source.kind === 'folder') && !existsSync(source.path)
      ? [`binaries: ${source.path}`]
      : [],
  )
  const { signer } = cluster.pki
  // Check the external CA's program only if it is given as a path. A bare name is looked up in PATH.
  const programPaths = (signer?.signWith ?? []).slice(0, 1).filter((word) => word.includes('/'))
  const missingSignerFiles = (
    signer === undefined ? [] : [signer.ca, ...programPaths.map((word) => resolve(signer.folder, word))]
  )
    .filter((path) => !existsSync(path))
    .map((path) => `tls.signer: ${path}`)
  return [...new Set([...missingSecrets, ...inventoryProblems, ...missingBinaries, ...missingSignerFiles])].map(
    (line) => `  ${line}`,
  )
}

/** This directory may have a `pki/` although its inventory is lost. Refuses a state that belongs to another cluster. */
function refuseOtherCluster(state: OpenedState): void {
  const cluster = clusterFromValues(state.inventory.value, resolve(state.inventory.main))
  const { base } = new LocalCopy(cluster, '').position()
  if (base === undefined || isOfSameCluster(base, state)) return
  throw refusedError({
    code: 'state-foreign',
    message: `${cluster.pki.dir} belongs to another cluster with the name ${cluster.name} than the state that was found`,
    answered: `here: ${entryText(base)}\nfound: ${entryText(state)}`,
    next: 'if the state that was found is the right one, use an empty directory',
  })
}

/** Finds all sources of secrets, such as `{ from: 'env', … }`, at any depth of a value. */
function sourcesIn(value: unknown): SecretSource[] {
  if (typeof value !== 'object' || value === null) return []
  const isSource = 'from' in value && ['prompt', 'env', 'file'].includes(value.from as string)
  return isSource ? [value as SecretSource] : Object.values(value).flatMap(sourcesIn)
}
