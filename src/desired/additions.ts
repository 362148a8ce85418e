import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { CertificateGroup } from './certificate-requests.ts'
import type { BootstrapState } from './formation.ts'

/** What a feature adds to the desired state of every member. A member restarts if its environment changes. */
export interface Additions {
  /** Installed with the certificates, so they are on a host before its member starts. */
  keys: CertificateGroup[]
  environment: Record<string, string>
}

/** The facts from which a feature computes its additions. */
export interface Preparing {
  cluster: Cluster
  store: PkiStore | undefined
  formation: BootstrapState
  observed: ObservedState
  /** False if the command only compares: then placeholders stand for what it would create in `pki/`. */
  mayWrite: boolean
  /** A bootstrap gets the data of a snapshot. */
  isRestore: boolean
}
