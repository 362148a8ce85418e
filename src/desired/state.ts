import type { Secret } from '#base/secret.ts'
import type { FeatureFiles } from '#deployed/feature-files.ts'
import type { Change, Stage, Step } from '#engine/playbook.ts'
import type { DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import type { SnapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import type { ObservedState, ReachedHost } from '#observe/state.ts'
import type { ThrowawayRoot } from '#pki/throwaway-root.ts'
import type { DesiredFile } from './file.ts'
import type { BootstrapState } from './formation.ts'

/**
 * The desired state of all hosts, computed from the inventory, `pki/` and whether the cluster is bootstrapped. Each
 * step of a command compares it with the observed state, and returns the changes that remove the difference.
 */
export interface DesiredState {
  cluster: Cluster
  /** Whether the cluster exists already, or this run bootstraps it. */
  formation: BootstrapState
  /** The stage of a CA rotation, according to `pki/`. */
  ca?: CaTarget | undefined
  /** The serials of the certificates that the user has revoked. Connections that were opened with them must end. */
  revokedByUser?: readonly string[] | undefined
  /** Restart the unhealthy members all at once, not one by one. With an expired CA, none of them can start alone. */
  restartTogether?: boolean
  /** The member that this run adds to the cluster. */
  joins?: NodeName | undefined
  /** The member that this run removes from the cluster. It is no longer in the inventory. */
  leaves?: (Pick<RemovedMember, 'name' | 'id' | 'node'> & Pick<Node, 'paths'>) | undefined
  /** The snapshot from which the new cluster is restored. */
  restores?: DesiredSnapshot | undefined
  /** The binaries stay on the hosts when the cluster is removed. */
  keepsBinaries?: boolean
  /** The secrets of features stay on the hosts when the cluster is removed, as the hosts may have the last copy. */
  keepsSecrets?: boolean
  /** These hosts keep their unit and certificates, for the cluster that follows. */
  keepsUnitOn?: readonly NodeName[]
  /** The content of the password file of etcd's root user, if a host may need it and the password is available. */
  rootPassword?: Secret<Uint8Array> | undefined
  /** A certificate for logging in as root to reset root's password, if the restored data has a different one. */
  throwawayRoot?: ThrowawayRoot
  members: ReadonlyMap<NodeName, DesiredMember>
  /** The hosts selected by `--on`. A step must choose among these, as the engine drops changes of other hosts. */
  on?: ReadonlySet<NodeName> | undefined
}

/** The snapshot from which a new cluster gets its data. `isProven` means that its checksum was verified. */
export type DesiredSnapshot = Pick<SnapshotStatus, 'file' | 'sizeBytes' | 'sha256' | 'isProven'> & {
  /** The amount by which the restore raises etcd's revision, so that clients do not see it go back. */
  raise?: number
  /** `file` is a path on the host, so nothing is uploaded. */
  isFileOnHost?: true
  /**
   * A patch that gives the uploaded database other users and roles. `head` overwrites the start of the file, and `tail`
   * replaces everything from the offset `tailAt`.
   */
  patch?: DatabasePatch | undefined
  /** The hosts that have restored the snapshot in advance, and the `initial-cluster-token` that they have used. */
  prepared?: { token: string; hosts: readonly NodeName[] } | undefined
}

/** The member that a run removes from the cluster. */
export interface RemovedMember {
  /** Name in the inventory, else in etcd. If it never had one, its ID. */
  name: NodeName
  /** Empty if etcd no longer lists the member. */
  id: string
  /** The node with its SSH options. Absent if they are unknown. */
  node?: Node
  /**
   * The member is a learner that an unfinished operation has added. It is removed only to make room for a repair, and
   * joins again later, so it keeps its keys.
   */
  rejoins?: true
}

/** The files that the host of one member must have, and the environment of its process. */
export interface DesiredMember {
  node: Node
  /** Empty if the binaries are already on the host. */
  binaries: DesiredFile[]
  /** Each group is installed at once, as etcd must not read a new certificate with an old key. */
  certificates: { what: string; files: DesiredFile[] }[]
  /** The script `etcdctl` for people on the host, which adds the endpoints and certificates. */
  wrapper: DesiredFile
  env: DesiredFile
  /** The env file with initial-cluster-state=existing, for a cluster that has been bootstrapped. */
  envOnceFormed: DesiredFile
  unit: DesiredFile
  /** The script that the unit runs before each start. */
  replacedCheck: DesiredFile
  /** The files of each feature, by the name of the step that installs them. */
  featureFiles: Readonly<Record<string, DesiredFile[]>>
  /** The environment that the process must have, without initial-*, which etcd ignores once it has data. */
  environment: Readonly<Record<string, string>>
}

/**
 * Returns the files that etcd and systemd read only when the member starts. `hostState.formed` is the host's marker
 * that the cluster was bootstrapped.
 */
export function startFiles(member: DesiredMember, hostState: ReachedHost): DesiredFile[] {
  return [hostState.formed === undefined ? member.env : member.envOnceFormed, member.unit, member.replacedCheck]
}

/**
 * The stages of a CA rotation: which CAs members trust, and which CA signs new certificates. A stage is stored in
 * `pki/` before any host changes, so `pki/` has the goal, and the hosts show the progress.
 */
export type CaTarget = 'trust the old' | 'trust both' | 'issue from the new' | 'trust the new'

/** The name that a playbook gives to the goal of a stage, such as a `CaTarget`. Only its command interprets it. */
export type StageTarget = string

/**
 * The engine's types for an etcd cluster. A change is a script for one host, a step computes the changes for one
 * subject, such as certificates, and a stage has the steps that lead to an intermediate state of the cluster.
 */
export type EtcdChange = Change<ObservedState>

export interface EtcdStep extends Step<DesiredState, ObservedState> {
  /** What the step installs from the controller. A built-in command prepares only the inputs of its steps. */
  inputs?: {
    binaries?: true
    /** The unit and the settings, for all members or for those that the step restarts. */
    settings?: 'all' | 'restarted'
    /** The files of a feature, with their secrets. */
    files?: FeatureFiles
  }
}

export interface EtcdStage extends Stage<DesiredState, ObservedState, StageTarget> {
  steps: readonly EtcdStep[]
}

/** The desired state for steps that only stop or remove members. It needs neither `pki/` nor a bootstrapped cluster. */
export type DesiredHosts = Pick<DesiredState, 'cluster' | 'keepsBinaries' | 'keepsSecrets' | 'keepsUnitOn'>
export type HostsStep = Step<DesiredHosts, ObservedState>
