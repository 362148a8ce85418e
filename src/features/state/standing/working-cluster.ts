import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'

import { writeFiles } from '#base/durable-files.ts'
import { rotationName } from '#features/certificates/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import { withStoredState } from '#session/load-cluster.ts'
import { Reopen } from '#session/sharing.ts'
import { signerIn, writtenInventory } from '../inventory.ts'
import { LocalCopy } from '../local/copy.ts'
import { conductOf, outdatedOf, type Conduct, type Outdated } from './compare.ts'
import { appliedText, updateAdvice } from './report.ts'
import { caFileName, hasNewCa, hasNewSigner, signerAccess } from './signer.ts'
import { forController, type InventoryValues } from './values.ts'

/**
 * Several administrators may manage a cluster, each with a copy of its inventory. This says how the local file compares
 * with the inventory that any of them has last applied. If the file is outdated, a command may work with the applied
 * values instead.
 */
export interface SyncStatus {
  /** The cluster of the local file. */
  written: Cluster
  /** The cluster that the command works on. */
  cluster: Cluster
  outdated: Outdated | undefined
  /** `own` if `cluster` is that of the local file. Otherwise it has the applied values. */
  conduct: Conduct
}

/**
 * Maps the cluster that a command works on back to that of the local file. The key is the object `cluster.state`, which
 * stays the same when a cluster is copied.
 */
const writtenClusters = new WeakMap<object, Cluster>()

/** Compares the local inventory with the state that was fetched last. This needs no host and no passphrase. */
export async function compareWithSharedState(written: Cluster, command: string | undefined): Promise<SyncStatus> {
  const { state } = withStoredState(written)
  const local = new LocalCopy(written, state.recordPath)
  const outdated = outdatedOf(local.position(), writtenInventory(written))
  const unfinishedOperation = outdated && (await state.record.read().catch(() => undefined))
  const conduct = outdated === undefined ? 'own' : conductOf(command, outdated.difference, unfinishedOperation?.name)
  const isCaRotation = command === rotationName
  const withAppliedValues =
    outdated && conduct !== 'own' ? await appliedCluster(written, outdated, local, isCaRotation) : undefined
  const cluster = withAppliedValues ?? written
  if (cluster.state !== undefined) writtenClusters.set(cluster.state, written)
  return { written, cluster, outdated, conduct: withAppliedValues === undefined ? 'own' : conduct }
}

/**
 * Compares again after the shared state was fetched from the hosts. If the values to work with are no longer those of
 * `cluster`, the session may be connected to the wrong hosts, so this throws `Reopen`, which starts it again.
 */
export async function compareAfterFetch(cluster: Cluster, command: string): Promise<SyncStatus> {
  const syncStatus = await compareWithSharedState(
    (cluster.state && writtenClusters.get(cluster.state)) ?? cluster,
    command,
  )
  if (isDeepStrictEqual(syncStatus.cluster.state?.declared, cluster.state?.declared)) return syncStatus
  throw new Reopen(syncStatus.written)
}

/**
 * The cluster of the applied values, with this controller's logins and paths. Undefined if this release rejects those
 * values, or if they do not fit the local edits.
 */
async function appliedCluster(
  written: Cluster,
  outdated: Outdated,
  local: LocalCopy,
  isCaRotation: boolean,
): Promise<Cluster | undefined> {
  const { localInventory, applied, values } = outdated
  const isNewSigner = hasNewSigner(outdated)
  // A signer is an external CA (`tls.signer`). If the applied inventory replaces or drops it, the local one stays in
  // use until the CA has been rotated.
  const awaitsCaRotation =
    (isNewSigner || signerIn(values) === undefined) && (await isStillSigning(written, isCaRotation))
  const keepsLocalSigner = !hasNewCa(outdated) || awaitsCaRotation
  const tls = {
    ...(values['tls'] as InventoryValues),
    ...(awaitsCaRotation && { signer: signerIn(localInventory.value) }),
  }
  // The path of the signer's certificate, and the program that calls it. The local program still works for a renewed
  // certificate of the same CA, but not for a new signer.
  const access: InventoryValues = keepsLocalSigner
    ? signerAccess(localInventory)
    : { ...(!isNewSigner && signerAccess(localInventory)), ca: appliedCaFile(outdated, local) }
  const rawInventory = forController({ ...values, tls }, localInventory.value, applied.value, access)
  const examined = examineInventory(rawInventory, { file: written.file, connects: false })
  if (examined.kind === 'wrong') return undefined
  const { signer } = examined.cluster.pki
  if (signer !== undefined && isNewSigner && !keepsLocalSigner && signerIn(applied.value)?.signWith !== undefined)
    signer.unusable = {
      code: 'signer-outdated',
      message: `this controller cannot get certificates, as it has no program for the new signer: ${appliedText(outdated)}`,
      next: updateAdvice(outdated, written.file),
    }
  return examined.cluster
}

/** Whether `pki/` still uses the local inventory's signer. The applied inventory may name the next one long before. */
async function isStillSigning(written: Cluster, isCaRotation: boolean): Promise<boolean> {
  const store = await withStoredState(written)
    .state.openPki()
    .catch(() => undefined)
  // `store.next` is the CA to which a running rotation leads. A rotation that has not chosen it yet, perhaps because it
  // was interrupted, must choose the signer of the applied inventory.
  if (isCaRotation && store?.next === undefined) return false
  const signerInUse = store?.signerCa(store.next)
  return signerInUse !== undefined && isSignerOf(written.pki.signer, signerInUse.certificate)
}

/** Writes the signer's certificate of the applied inventory to a local file, and returns its path. */
function appliedCaFile({ applied: { signerCa, value } }: Outdated, local: LocalCopy): string | undefined {
  if (signerCa === undefined) return signerIn(value)?.ca
  const path = join(local.folder, caFileName(signerCa))
  if (!existsSync(path)) writeFiles([{ path, content: signerCa }], local.folder)
  return path
}
