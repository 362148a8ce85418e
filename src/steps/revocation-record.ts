import { layoutOf } from '#deployed/layout.ts'
import { putFiles, textFile } from '#desired/file.ts'
import type { DesiredState, EtcdChange } from '#desired/state.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { revocationListOn } from '#observe/revocation-list.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'

/**
 * A host's progress in closing the connections of revoked certificates. etcd checks a certificate only when a
 * connection opens, and the kernel knows neither the certificate nor the age of a connection.
 */
export interface RevocationRecord {
  /** The serials of certificates that may still have connections to the member. */
  due: string[]
  /** The connections that were open once the member rejected all of these. Absent until they have been read. */
  connections?: string[]
  /** The serials of certificates that have no connection any more. */
  ended: string[]
}

/** Reads the host's record. A missing or damaged file counts as an empty record. */
export function revocationRecordOn(cluster: Cluster, hostState: ReachedHost): RevocationRecord {
  try {
    const text = hostState.files.get(layoutOf(cluster).revocations)?.text ?? '{}'
    const { due, connections, ended } = JSON.parse(text) as Record<string, unknown>
    return {
      due: textsIn(due),
      ...(Array.isArray(connections) && { connections: textsIn(connections) }),
      ended: textsIn(ended),
    }
  } catch {
    return { due: [], ended: [] }
  }
}

export function writeRevocationRecord(
  cluster: Cluster,
  observed: ObservedState,
  { host, what, why }: Pick<EtcdChange, 'host' | 'what' | 'why'>,
  record: RevocationRecord,
): EtcdChange {
  const rights = { mode: 0o600, owner: 'root', group: 'root' }
  const file = textFile(layoutOf(cluster).revocations, `${JSON.stringify(record)}\n`, rights)
  const { diff: _, ...change } = putFiles(observed, host, what, [file])
  return { ...change, why }
}

/**
 * Returns those of `serials` that a running member still accepts, because its revocation list lacks them. If that list
 * is unreadable, the member accepts no certificate at all.
 */
export function acceptedSerials(cluster: Cluster, hostState: ReachedHost, serials: readonly string[]): string[] {
  const list =
    serials.length === 0 || hostState.process === undefined
      ? undefined
      : revocationListOn(hostState, layoutOf(cluster).clientCrl)
  if (list === undefined) return []
  const listed = new Set(list.revoked.map(({ serial }) => serial))
  return serials.filter((serial) => !listed.has(serial))
}

/**
 * Records on a host which certificates, revoked by the user, may still have open connections. Apply this before the new
 * revocation list, so that `status` and `up` know about the connections, whichever command installs the list and
 * wherever it is interrupted.
 */
export function recordNewRevocations(
  { cluster, revokedByUser = [] }: Pick<DesiredState, 'cluster' | 'revokedByUser'>,
  observed: ObservedState,
  host: NodeName,
): EtcdChange[] {
  const hostState = reached(observed, host)
  const serials = hostState === undefined ? [] : acceptedSerials(cluster, hostState, revokedByUser)
  if (hostState === undefined || serials.length === 0) return []
  const { due, ended } = revocationRecordOn(cluster, hostState)
  const about = { host, what: 'record the new revocations', why: 'their connections must end' }
  const record = { due: [...new Set([...due, ...serials])], ended: ended.filter((each) => !serials.includes(each)) }
  return [writeRevocationRecord(cluster, observed, about, record)]
}

function textsIn(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : []
}
