import type { FeatureFiles } from '#deployed/feature-files.ts'
import type { CaChange } from '#desired/cluster-pki.ts'
import type { BroughtBinaries } from '#desired/fetch-binaries.ts'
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

/** How a command changes the cluster, if not as `up` does. */
export interface ClusterChange {
  scope?: Scope
  /** Names of the unfinished operations that this run resumes or suspends; any other one refuses the run. */
  operation?: string | readonly string[]
  /** Members may run other releases than the inventory names. */
  mixesReleases?: true
  /** The command has compared the members and saved a snapshot, so they may get the protections that they lack. */
  turnsOnProtections?: boolean

  /** Returns the cluster that the probes and checks of the whole run use, if it is not that of the inventory. */
  clusterDuring?(cluster: Cluster): Cluster
  /** Returns the cluster for which a stage writes files. Without a target, it is that of the first stage. */
  clusterAt?(cluster: Cluster, target: StageTarget | undefined): Cluster
  /** Read each host, besides the usual probes. */
  probes?: readonly ProbeOf[]
  /** Corrects what the probes have read of a host. */
  correct?(cluster: Cluster, name: NodeName, on: ObservedHost): ObservedHost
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
  /** Removes this member permanently. Problems of its host are ignored. */
  leaves?: RemovedMember
  /** Bootstraps the cluster with this data. */
  restores?: DesiredSnapshot
}

/** A change with the choices of one run. Other commands that meet an unfinished operation do not inherit these. */
export interface ChangeRun extends ClusterChange {
  /** The refusal for an unreachable host suggests this command with `--on`. */
  narrowable?: 'up' | 'restart'
  /** Renews old certificates as `maintain` does. `status` leaves this out, as a renewal that is due is no drift. */
  renewsOld?: true
  /** There is always something to change, so that the hosts are locked at once instead of being read first. */
  isCertain?: true
  /** Only warns about hosts that cannot be reached, and changes the others. */
  withoutUnreachable?: true
  /** Only warns if a host lacks a unit that `service.dropIn` requires: the run writes no unit, or may install that one. */
  mayLackUnits?: boolean
  /**
   * The inputs that the steps use, so that an unused input cannot stop the run. The default is all inputs, or none if
   * the run writes no files.
   */
  uses?: { binaries: boolean; secretsOf: readonly FeatureFiles[] }
  /** Replaces the usual way to get the binaries. */
  getBinaries?(run: ProviderOptions, observed: ObservedState): Promise<BroughtBinaries | 'not-at-hand'>
}

/** A change of one cluster, and what the provider needs to prepare it. */
export interface ProviderOptions extends ChangeRun {
  cluster: Cluster
  emit: Emit
  signal: AbortSignal
  scope: Scope
  /** `--on`: only these nodes are changed. The others count for the quorum, and their problems refuse nothing. */
  on?: ReadonlySet<NodeName> | undefined
  /** Reads the secrets among the files of features. */
  reveal?: RevealSecret | undefined
  /** Set if the hosts need the password of root, and the run may install it. */
  login?: DesiredLogin | undefined
  /** The operation record beside the inventory. */
  recorded?: OperationRecord | undefined
}

/** Also true for the later stages of a restore through one member, which have no data to restore. */
export function isPartOfRestore({ operation, restores }: ClusterChange): boolean {
  return restores !== undefined || [operation ?? []].flat().some((name) => isRestore({ name }))
}
