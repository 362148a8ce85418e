import type { Starter } from '../../etcd/found-member.ts'
import { layoutOf } from '../../etcd/layout.ts'
import type { Cluster } from '../../inventory/model.ts'
import type { ReachedHost } from '../../observe/state.ts'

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

export function readAdopted(cluster: Cluster, on: ReachedHost | undefined): Adopted | undefined {
  const text = on?.files.get(layoutOf(cluster).adopted)?.text
  if (text === undefined) return undefined
  try {
    return JSON.parse(text) as Adopted
  } catch {
    return undefined
  }
}
