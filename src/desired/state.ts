import type { Secret } from '#base/secret.ts'
import type { FeatureFiles } from '#deployed/feature-files.ts'
import type { Change, Stage, Step } from '#engine/playbook.ts'
import type { SnapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import type { ObservedState, ReachedHost } from '#observe/state.ts'
import type { ThrowawayRoot } from '#pki/throwaway-root.ts'
import type { DesiredFile } from './file.ts'
import type { Formation } from './formation.ts'

/** The desired state of all hosts, computed from the inventory, `pki/` and the formation of the cluster. */
export interface DesiredState {
  cluster: Cluster
  formation: Formation
  /** The stage of a CA rotation, according to `pki/`. */
  ca?: CaTarget | undefined
  /** Restart all members that do not serve at the same time: with an expired CA, none can start alone. */
  restartTogether?: boolean
  /** @deprecated Use `restartTogether`. Playbooks for the first release read this name. */
  together?: true
  /** The member that this run adds to the cluster. */
  joins?: NodeName | undefined
  /** The member that this run removes from the cluster. It is no longer in the inventory. */
  leaves?: (Pick<RemovedMember, 'name' | 'id' | 'node'> & Pick<Node, 'paths'>) | undefined
  /** The snapshot from which the new cluster is restored. */
  restores?: DesiredSnapshot | undefined
  /** The binaries stay on the hosts when the cluster is removed. */
  keepsBinaries?: boolean
  /** The same for the secrets among the files of features, of which the hosts may have the last copy. */
  keepsSecrets?: boolean
  /** These hosts keep their unit and certificates, for the cluster that follows. */
  keepsUnitOn?: readonly NodeName[]
  /** The file with the password of root, if a host may need it and it is at hand. */
  rootPassword?: Secret<Uint8Array> | undefined
  /** A certificate for logging in as root to reset root's password, if the restored data has a different one. */
  throwawayRoot?: ThrowawayRoot
  members: ReadonlyMap<NodeName, DesiredMember>
  /** The hosts selected by `--on`. A step must choose among these, as the engine drops changes of other hosts. */
  on?: ReadonlySet<NodeName> | undefined
}

export type DesiredSnapshot = Pick<SnapshotStatus, 'file' | 'sizeBytes' | 'sha256' | 'isProven'> & {
  /** The amount by which the revision is raised. */
  raise?: number
  /** `file` is a path on the host, so nothing is uploaded. */
  isOnHost?: true
  /** Gives an uploaded file other users and roles. */
  patch?: { head: Buffer; tail: Buffer; tailAt: number } | undefined
  /** These hosts have built their data already, for a cluster with this token. */
  prepared?: { token: string; hosts: readonly NodeName[] } | undefined
}

export interface RemovedMember {
  /** Name in the inventory, else in etcd. If it never had one, its ID. */
  name: NodeName
  /** Empty if etcd no longer lists the member. */
  id: string
  /** The node with its SSH options. Absent if they are unknown. */
  node?: Node
}

export interface DesiredMember {
  node: Node
  /** Empty if the binaries are already on the host. */
  binaries: DesiredFile[]
  /** Each group is installed at once, as etcd must not read a new certificate with an old key. */
  certificates: { what: string; files: DesiredFile[] }[]
  wrapper: DesiredFile
  env: DesiredFile
  /** The env file with initial-cluster-state=existing, for a cluster that has been formed. */
  envOnceFormed: DesiredFile
  unit: DesiredFile
  /** The files of each feature, by the name of the step that installs them. */
  featureFiles: Readonly<Record<string, DesiredFile[]>>
  /** @deprecated Use `featureFiles.backups`. Playbooks for earlier releases read this name. */
  backup: DesiredFile[]
  /** The environment that the process must have, without initial-*, which etcd ignores once it has data. */
  environment: Readonly<Record<string, string>>
}

/** Returns the files that etcd and systemd read only when the member starts. */
export function startFiles(member: DesiredMember, on: ReachedHost): DesiredFile[] {
  return [on.formed === undefined ? member.env : member.envOnceFormed, member.unit]
}

/**
 * Which CAs members trust, and which CA signs new certificates. This is stored in `pki/` before any host changes, so
 * `pki/` contains the goal, and the hosts show the progress.
 */
export type CaTarget = 'trust the old' | 'trust both' | 'issue from the new' | 'trust the new'

/** The goal of a stage, in the words of its playbook. The `ClusterChange` of the run knows what it means. */
export type StageTarget = string

/** The engine's types for an etcd cluster. */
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

/** The desired state for steps that only stop or remove members. It needs neither `pki/` nor a formed cluster. */
export type DesiredHosts = Pick<DesiredState, 'cluster' | 'keepsBinaries' | 'keepsSecrets' | 'keepsUnitOn'>
export type HostsStep = Step<DesiredHosts, ObservedState>
