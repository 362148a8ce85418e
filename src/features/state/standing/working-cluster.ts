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
import { forController, type Values } from './values.ts'

/** Whether this controller is up to date, and what follows for one command. */
export interface Standing {
  /** The cluster of the local file. */
  written: Cluster
  /** The cluster that the command works on. */
  cluster: Cluster
  outdated: Outdated | undefined
  conduct: Conduct
}

/** The cluster of each local inventory file. The key is `cluster.state`, because all copies of a cluster share it. */
const files = new WeakMap<object, Cluster>()

/** Compares with the state that was fetched last. This needs no host and no passphrase. */
export async function compareWithSharedState(written: Cluster, command: string | undefined): Promise<Standing> {
  const { state } = withStoredState(written)
  const local = new LocalCopy(written, state.recordPath)
  const outdated = outdatedOf(local.position(), writtenInventory(written))
  const record = outdated && (await state.record.read().catch(() => undefined))
  const conduct = outdated === undefined ? 'own' : conductOf(command, outdated.difference, record?.name)
  const rotates = command === rotationName
  const applied = outdated && conduct !== 'own' ? await appliedCluster(written, outdated, local, rotates) : undefined
  const cluster = applied ?? written
  if (cluster.state !== undefined) files.set(cluster.state, written)
  return { written, cluster, outdated, conduct: applied === undefined ? 'own' : conduct }
}

/**
 * Like `compareWithSharedState`, after a fetch. Throws `Reopen` if the values have changed, as the session may have the wrong
 * hosts.
 */
export async function compareAfterFetch(cluster: Cluster, command: string): Promise<Standing> {
  const standing = await compareWithSharedState((cluster.state && files.get(cluster.state)) ?? cluster, command)
  if (isDeepStrictEqual(standing.cluster.state?.declared, cluster.state?.declared)) return standing
  throw new Reopen(standing.written)
}

/** Returns undefined if this release rejects the applied values, or if they do not fit the local edits. */
async function appliedCluster(
  written: Cluster,
  outdated: Outdated,
  local: LocalCopy,
  rotates: boolean,
): Promise<Cluster | undefined> {
  const { own, applied, values } = outdated
  const isNew = hasNewSigner(outdated)
  const isMovePending = (isNew || signerIn(values) === undefined) && (await isStillSigning(written, rotates))
  const keepsOwn = !hasNewCa(outdated) || isMovePending
  const tls = { ...(values['tls'] as Values), ...(isMovePending && { signer: signerIn(own.value) }) }
  const access: Values = keepsOwn
    ? signerAccess(own)
    : { ...(!isNew && signerAccess(own)), ca: appliedCaFile(outdated, local) }
  const whole = forController({ ...values, tls }, own.value, applied.value, access)
  const examined = examineInventory(whole, { file: written.file, connects: false })
  if (examined.kind === 'wrong') return undefined
  const { signer } = examined.cluster.pki
  if (signer !== undefined && isNew && !keepsOwn && signerIn(applied.value)?.signWith !== undefined)
    signer.unusable = {
      code: 'signer-outdated',
      message: `this controller cannot get certificates, as it has no program for the new signer: ${appliedText(outdated)}`,
      next: updateAdvice(outdated, written.file),
    }
  return examined.cluster
}

/** Whether `pki/` still uses the local inventory's signer. The applied inventory may name the next one long before. */
async function isStillSigning(written: Cluster, rotates: boolean): Promise<boolean> {
  const store = await withStoredState(written)
    .state.openPki()
    .catch(() => undefined)
  // A rotation that was interrupted before it chose its CA must lead to the applied signer.
  if (rotates && store?.next === undefined) return false
  const used = store?.signerCa(store.next)
  return used !== undefined && isSignerOf(written.pki.signer, used.certificate)
}

function appliedCaFile({ applied: { signerCa, value } }: Outdated, local: LocalCopy): string | undefined {
  if (signerCa === undefined) return signerIn(value)?.ca
  const path = join(local.folder, caFileName(signerCa))
  if (!existsSync(path)) writeFiles([{ path, content: signerCa, mode: 0o600 }])
  return path
}
