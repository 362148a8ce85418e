import type { FeatureFiles } from '#deployed/feature-files.ts'
import type { CaChange } from '#desired/due-certificates.ts'
import type { BinariesToPush } from '#desired/fetch-binaries.ts'
import type { BootstrapState } from '#desired/formation.ts'
import type { Renewal } from '#desired/renewal.ts'
import type { RemovedMember, DesiredSnapshot, StageTarget } from '#desired/state.ts'
import type { Emit } from '#engine/events.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster, NodeName, RevealSecret } from '#inventory/model.ts'
import type { DesiredLogin } from '#login/desired-login.ts'
import type { ProbeOf } from '#observe/probe/parsed.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { isRestore } from '#preflight/typed-operation.ts'
import type { Scope } from './scope.ts'

/**
 * `up` checks the whole inventory and applies it to the hosts. Other commands use the same machinery, and describe here
 * how their run differs. With no field set, it is that of `up`.
 */
export interface ClusterChange {
  /** What the run checks, and what it may write. */
  scope?: Scope
  /** Names of the unfinished operations that this run resumes or suspends; any other one refuses the run. */
  operation?: string | readonly string[]
  /** Members may run other releases than the inventory names. */
  mixesReleases?: true
  /**
   * Allows the run to turn on protective etcd settings that existing members lack. Set only after the command has
   * compared the members' data and saved a snapshot.
   */
  turnsOnProtections?: boolean

  /** Returns the cluster that the probes and checks of the whole run use, if it is not that of the inventory. */
  clusterDuring?(cluster: Cluster): Cluster
  /** Returns the cluster for which a stage writes files. `target` identifies the stage; undefined is the first one. */
  clusterAt?(cluster: Cluster, target: StageTarget | undefined): Cluster
  /** Probes to run on each host, besides the usual ones. */
  probes?: readonly ProbeOf[]
  /** Corrects what the probes have read of a host. */
  correct?(cluster: Cluster, name: NodeName, hostState: ObservedHost): ObservedHost
  /** Further reasons to refuse, with the cluster of the inventory and all hosts. Runs again before every change. */
  check?(run: Pick<ProviderOptions, 'cluster' | 'scope'>, observed: ObservedState): Problem[]
  /** Whether all members that do not serve restart at the same time, because none can start alone. */
  restartsTogether?(target: StageTarget | undefined): boolean

  /** Renews certificates before they are due. */
  renewal?: Renewal
  /** Replaces the CA. */
  caChange?: CaChange
  /** Adds this member, which is not in etcd's member list yet. */
  joins?: NodeName
  /** Removes this member. Problems of its host are ignored. */
  leaves?: RemovedMember
  /** Bootstraps the cluster with this data. */
  restores?: DesiredSnapshot
}

/**
 * A `ClusterChange` with options for this run only. Other commands that run during an unfinished operation inherit its
 * `ClusterChange`, but not these options.
 */
export interface ChangeRun extends ClusterChange {
  /**
   * The name of the command, if it accepts `--on NODES`. If a host is unreachable, the refusal then suggests running
   * the command for the other hosts only.
   */
  commandWithOn?: 'up' | 'restart'
  /** Renews certificates that are near their expiry. `status` does not set this, as a due renewal is no drift. */
  renewsOld?: true
  /** There is always something to change, so that the hosts are locked at once instead of being read first. */
  locksAtOnce?: true
  /** Only warns about hosts that cannot be reached, and changes the others. */
  withoutUnreachable?: true
  /**
   * Only warns if a host lacks a unit that `service.dropIn` requires. For a run that writes no unit of etcd, or that
   * may install the missing unit.
   */
  mayLackUnits?: boolean
  /**
   * Whether the steps need etcd's binaries, and the secrets of which features. Nothing else is fetched, so its absence
   * cannot stop the run. The default is everything, or nothing if the run writes no files.
   */
  uses?: { binaries: boolean; secretsOf: readonly FeatureFiles[] }
  /**
   * For a plan that begins in a predicted state: the cluster that the real hosts have. A prediction lacks the data and
   * the certificates from which that is decided, so it is not compared with `pki/` and the inventory again.
   */
  formation?: BootstrapState
  /** Replaces the usual way to get the binaries. */
  getBinaries?(run: ProviderOptions, observed: ObservedState): Promise<BinariesToPush | 'not-at-hand'>
}

/** All options of the provider, the part that reads the hosts and prepares the desired state for the engine. */
export interface ProviderOptions extends ChangeRun {
  cluster: Cluster
  emit: Emit
  signal: AbortSignal
  scope: Scope
  /** `--on`: only these nodes are changed. The others count for the quorum, and their problems refuse nothing. */
  on?: ReadonlySet<NodeName> | undefined
  /** Reads the secrets that optional features, such as backups, install on the hosts. */
  reveal?: RevealSecret | undefined
  /** Set if the hosts need the password of root, and the run may install it. */
  login?: DesiredLogin | undefined
  /** The record of an unfinished operation, as stored on this machine. */
  recorded?: OperationRecord | undefined
}

/**
 * Whether the run belongs to a restore. A restore can fill one member first and add the others in later runs. These
 * have no data to restore, and are recognised by the name of their operation.
 */
export function isPartOfRestore({ operation, restores }: ClusterChange): boolean {
  return restores !== undefined || [operation ?? []].flat().some((name) => isRestore({ name }))
}
