import { atLeast } from './versions.ts'

// The releases that changed a behaviour on which a command depends. A list has the first release of each minor version
// that got the change, for `isSince`.

/** etcd accepts a new member while some voters are down. Earlier releases require all voters. */
export const addsWithoutAllVotersSince = ['3.5.30', '3.6.11']

/** The defragmentation of a serving member no longer damages its data (etcd-io/etcd#20650). */
export const safeDefragSince = ['3.4.38', '3.5.23', '3.6.5']

/** The endpoint `/readyz` exists. */
export const readyzSince = ['3.4.29', '3.5.11']

/** `/readyz` fails on a learner. */
export const readyzFailsOnLearnersSince = '3.5.19'

/**
 * The member list in the database is the current one. Earlier releases use another copy, so their database can list
 * members that were removed long ago.
 */
export const storedMembersCurrentSince = '3.5.26'

/** Whether the database shows each member as it was added, so that neither a learner nor an empty name means anything. */
export function keepsMembersAsAdded(version: string): boolean {
  return atLeast(version, '3.5.1') && !atLeast(version, '3.5.20')
}

/** The configuration file has the keys `allowed-cn` and `allowed-hostname`. */
export const allowedNamesInFileSince = '3.5.14'

/** Earlier releases ask their peers without TLS, so the corruption check only delays each start (etcd#11621). */
export const corruptCheckAtStartWorksSince = '3.4.4'

/** In earlier releases, a restart during a compaction raises a false alarm that stops all writes (etcd#15919). */
export const compactHashCheckWorksSince = '3.5.10'

/** The call `RangeStream` exists. */
export const rangeStreamSince = '3.7'

/** The oldest release that kubeadm 1.34 and later accepts. */
export const leastForKubeadm = '3.5.24'
