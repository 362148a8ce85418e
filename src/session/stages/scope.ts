/** What a run checks, and what it may write. The two are chosen independently. */
export interface Scope {
  checks: readonly Check[]
  writes: readonly Write[]
  /** The variables that get the values of the inventory. With a list, members keep their unit and all other settings. */
  settings: readonly string[] | 'all'
}

/** Every run also checks the hosts, the members and unfinished operations. */
type Check =
  /** The members can run with the unit, the settings and the certificates that they have. */
  | 'present files'
  /** `pki/` is current, and the files that follow from it and the inventory fit the hosts. */
  | 'new files'
  /** The members that are started have a quorum with those that run. */
  | 'start quorum'
  /** The release has no known bug that concerns this cluster. */
  | 'release'
  /** Leftovers of earlier members and clusters, and the requirements of the peer port and of an external signer. */
  | 'whole cluster'
  /** The hosts of held members, if `on` names them. Other runs neither check nor change these. */
  | 'held members'

type Write =
  /** `pki/`, and the certificates, binaries and secrets of the hosts. */
  | 'files'
  /** All else that the inventory declares, such as a new certificate for a revoked client. */
  | 'inventory'
  /** The run may bootstrap a cluster. */
  | 'new cluster'

/** `up`, and the restores. */
export const wholeInventory: Scope = {
  checks: ['new files', 'release', 'whole cluster'],
  writes: ['files', 'inventory', 'new cluster'],
  settings: 'all',
}

/** `up --on`. */
export const someMembers: Scope = {
  checks: ['new files', 'release', 'start quorum'],
  writes: ['files', 'inventory'],
  settings: 'all',
}

/** A command that makes one change to an existing cluster. */
export const singleChange: Scope = { checks: ['new files'], writes: ['files'], settings: 'all' }

/** A command that starts or restarts members as they are. */
export const presentFiles: Scope = { checks: ['present files'], writes: [], settings: [] }
