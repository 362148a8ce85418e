import { layoutOf } from '#deployed/layout.ts'
import { unitName, type Starter } from '#etcd/found-member.ts'
import { isPlainUrl } from '#etcd/reported-url.ts'
import type { Cluster } from '#inventory/model.ts'
import { parseJson, hostValueSchemas as is } from '#observe/parse/values.ts'
import type { ReachedHost } from '#observe/state.ts'

/** The record of a conversion, which its host keeps for `adopt --revert`. */
export interface Adopted {
  starter: Starter
  version: string
  peerUrl: string
  /** The program that the previous unit runs, if it is on the host. */
  executable?: string
  /** The serial numbers that the previous etcd rejected. */
  revoked?: readonly string[]
  /** RFC 3339. */
  since: string
}

export function readAdopted(cluster: Cluster, hostState: ReachedHost | undefined): Adopted | undefined {
  return parseJson(adopted, hostState?.files.get(layoutOf(cluster).adopted)?.text ?? '')
}

const path = is.matching(/^[^\p{C}]{0,4096}$/u)
const unit = is.matching(unitName)
const adopted = is.object({
  starter: is
    .object({ kind: is.literal('unit'), name: unit, file: path, isPackaged: is.flag, isEnabled: is.flag })
    .or(is.object({ kind: is.literal('shared'), name: unit, others: is.list(is.text) }))
    .or(is.object({ kind: is.literal('manifest'), file: path }))
    .or(is.object({ kind: is.literal(['pod', 'container', 'unknown']) })),
  version: is.version,
  peerUrl: path.refine(isPlainUrl),
  executable: path.exactOptional(),
  revoked: is
    .matching(/^[\da-f:]{1,200}$/i)
    .array()
    .exactOptional(),
  since: is.time,
})
