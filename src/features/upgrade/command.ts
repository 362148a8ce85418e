import { refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { fetchBinaries } from '#desired/fetch-binaries.ts'
import { pendingProtections } from '#desired/protections.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { compareVersions, parseVersion, sameSeries } from '#etcd/releases/versions.ts'
import { protectionsText } from '#etcd/settings/protections.ts'
import { backUpAfterDowngrade } from '#features/backups/api.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { countWarnings } from '#inventory/rules/all.ts'
import { holdsIn } from '#observe/holds.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { flawProblems } from '#preflight/certificates/ca-flaws.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { lockoutProblems } from '#preflight/releases/lockouts.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { abortLine, hostsClaiming, recordNames } from '#preflight/unfinished.ts'
import { confirmQuorumImpact, confirmUnavoidableDowntime } from '#session/confirm.ts'
import { beginOperation } from '#session/operation/record.ts'
import {
  runOperation,
  type BeforeRun,
  type Operation,
  type OperationOptions,
  type OperationPlan,
} from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import type { ProviderRequest } from '#session/stages/etcd-provider.ts'
import { refuseEarly, refuseMismatch } from '#session/stages/preflight-run.ts'
import { checkSameData } from '#session/stages/same-data.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { changedDefaults } from './changed-defaults.ts'
import { checkClusterForUpgrade } from './check-cluster.ts'
import { checkInstalled, checkOutdated, checkPath } from './checks.ts'
import { wasReverted, editRelease, withRelease } from './edit-release.ts'
import { restartNotes } from './force-raft-snapshot.ts'
import { upgradeProbe } from './probe.ts'
import { upgrading } from './recorded.ts'
import { savedSnapshot } from './saved-snapshot.ts'
import {
  recordToResume,
  releaseOf,
  retargetedUpgradePath,
  upgradePathArguments,
  recordedUpgradePath,
  upgradePathTo,
  type UpgradePath,
} from './upgrade-path.ts'
import { needsEnableV2 } from './v2-keys.ts'

const operationName = 'upgrade'

/**
 * Upgrades or downgrades etcd on all members, to `release` or else to the version in the inventory. The current release
 * is read from the members. An operation record on the controller and the hosts lets an interrupted run resume.
 */
export function upgrade(release: string | undefined, options: OperationOptions): Promise<ExitCode> {
  return withSession({ command: operationName }, options, async (session) => {
    const hasRelease = release !== undefined && options.abort !== true
    const requestedCluster = hasRelease ? await clusterAt(session, release) : undefined
    return runOperation(session, options, operationOf(session, options, requestedCluster))
  })
}

/** Returns the cluster with the new release. An unsupported version step is reported before invalid settings. */
async function clusterAt(session: Session, release: string): Promise<Cluster> {
  const { cluster } = await withRelease(session, release).catch(async (error: unknown) => {
    const from = session.cluster.version
    const to = parseVersion(release)
    if (to !== undefined) refuse(session, checkPath(from, to, await savedSnapshot(session, { from, to })))
    throw error
  })
  return cluster
}

/** `requestedCluster` is the cluster with the release from the command line. */
function operationOf(session: Session, options: OperationOptions, requestedCluster: Cluster | undefined): Operation {
  const { cluster } = session
  return {
    name: operationName,
    // Verifies a record that only the hosts have, as one of them may have forged it. Returning `lacks` rejects it, with
    // a list, which may be empty, of the values that cannot be confirmed. Any other result accepts it.
    confirmClaim: async (unverifiedRecord, observed) => {
      const { from, to } = recordedUpgradePath(unverifiedRecord)
      const releases = reachedHosts(observed).flatMap(([, hostState]) => releaseOf(cluster, hostState) ?? [])
      // Cancelling writes `from` into the inventory, so accept that value from a host only if every member runs it.
      if (options.abort === true)
        return cluster.version !== to || releases.every((each) => each === from)
          ? {}
          : { lacks: [`the version was ${from}`] }
      // An outdated inventory can name an older release, and one host's record must not turn that into a downgrade. So
      // a downgrade needs the record on a majority of the hosts.
      const majority = quorumOf(cluster.nodes.length)
      const isUpward = releases.length >= majority && releases.every((release) => compareVersions(to, release) >= 0)
      const isInInventory =
        cluster.version === to && (isUpward || hostsClaiming(unverifiedRecord, observed).length >= majority)
      if (requestedCluster === undefined && !isInInventory) return { lacks: [] }
      const { version } = requestedCluster ?? cluster
      // Check the version step, as a record from a host does not prove that it was checked. Skip this if a member
      // already runs the requested minor version: a rollback has its own rules.
      if (!releases.some((release) => sameSeries(release, version)))
        refuse(
          session,
          [...new Set(releases)].flatMap((release) => checkPath(release, version)),
        )
      return { finish: suggest`upgrade` }
    },
    cancellation: {
      probes: [upgradeProbe],
      // No member runs the new release yet, so only the inventory must be reverted.
      undo: async (record) => {
        const { from, to } = recordedUpgradePath(record)
        if (cluster.version === to) await editRelease(session, from)
      },
    },
    observe: () => observeHosts(session, [upgradeProbe]),
    decide: (beforeRun) => {
      const members = withoutNewNodes(session, beforeRun.observed)
      return decide(members, options, requestedCluster, {
        ...beforeRun,
        observed: hostsOf(members.cluster, beforeRun.observed),
      })
    },
  }
}

/** Plans a new or a resumed upgrade. Returns undefined if every member runs the release already. */
async function decide(
  session: Session,
  options: OperationOptions,
  requestedCluster: Cluster | undefined,
  beforeRun: BeforeRun,
): Promise<OperationPlan | undefined> {
  const { observed, resumedRecord } = beforeRun
  const isMember = ({ name }: Node): boolean => session.cluster.nodes.some((node) => node.name === name)
  // The session with the release to reach. `session` keeps the one that the inventory has now.
  const desired =
    requestedCluster === undefined
      ? session
      : { ...session, cluster: { ...requestedCluster, nodes: requestedCluster.nodes.filter(isMember) } }
  refuse(session, releaseProblems(desired.cluster.version))
  const record =
    resumedRecord === undefined
      ? newRecord(desired, beforeRun)
      : await recordToContinue(session, resumedRecord, requestedCluster, observed)
  // There is no record if every member already runs the release.
  if (record !== undefined)
    return planOf(session, desired, options, {
      ...beforeRun,
      record,
      isReleaseOnCommandLine: requestedCluster !== undefined,
    })
  // Run the preflight checks. `refuseEarly` also takes the hosts' locks, which may need a passphrase, so it is used
  // only if the inventory must be edited.
  const check = desired.cluster.version === session.cluster.version ? refuseMismatch : refuseEarly
  await check(desired, observed, preflightOptions(beforeRun))
  await editRelease(session, desired.cluster.version)
  session.emit({ type: 'note', message: resultText(desired.cluster, observed) })
  return undefined
}

function newRecord({ cluster }: Session, { observed, suspended }: BeforeRun): OperationRecord | undefined {
  const upgradePath = upgradePathTo(cluster, observed)
  if (upgradePath === undefined) return undefined
  const finish = suggest`upgrade`
  return beginOperation({ name: operationName, args: upgradePathArguments(upgradePath), finish }, suspended)
}

/**
 * Returns the record to continue with. Without a release, or with the same one, the upgrade resumes. Another release of
 * the new minor version replaces the target, and one of the old minor version rolls back.
 */
async function recordToContinue(
  session: Session,
  recorded: OperationRecord,
  requestedCluster: Cluster | undefined,
  observed: ObservedState,
): Promise<OperationRecord> {
  const upgradePath = recordedUpgradePath(recorded)
  if (requestedCluster === undefined && (await wasReverted(session, upgradePath.to)))
    throw refusedError({
      message: `an upgrade to ${upgradePath.to} is unfinished, but ${session.cluster.file} has version ${session.cluster.version}`,
      tried: 'compare the operation record with the inventory',
      next: [
        `to resume it: ${suggest`upgrade ${upgradePath.to}`}`,
        `to cancel it if no member runs ${upgradePath.to} yet: ${abortLine(recorded)}`,
        `to roll back: ${suggest`upgrade ${session.cluster.version}`}`,
      ],
    })
  if (requestedCluster === undefined || requestedCluster.version === upgradePath.to)
    return recordToResume(session.cluster, recorded, observed)
  const newPath = retargetedUpgradePath(upgradePath, requestedCluster, observed)
  if (newPath !== undefined) return { ...recorded, args: upgradePathArguments(newPath) }
  throw refusedError({
    code: 'operation-unfinished',
    message: `an upgrade from ${upgradePath.from} to ${upgradePath.to} is unfinished`,
    tried: `upgrade to ${requestedCluster.version} instead`,
    answered: `no reachable member still runs the minor version of ${upgradePath.from}, or ${requestedCluster.version} has another minor version than both`,
    next: [
      `finish it first: ${finishCommand(recorded)}`,
      `if a member cannot run the new release: ${suggest`member remove NODE`}, and add it again after the upgrade`,
    ],
  })
}

/** `desired` is the session with the new release. */
function planOf(
  session: Session,
  desired: Session,
  options: OperationOptions,
  beforeRun: BeforeRun & { record: OperationRecord; isReleaseOnCommandLine: boolean },
): OperationPlan {
  const { record, observed, resumedRecord, isReleaseOnCommandLine } = beforeRun
  const upgradePath = recordedUpgradePath(record)
  const isNew = resumedRecord === undefined
  return {
    record,
    check: async () => {
      const lockouts = lockoutProblems(desired.cluster.auth, upgradePath.from, upgradePath.to)
      if (isNew)
        return [...lockouts, ...(await checkNewUpgrade(desired, upgradePath, beforeRun, isReleaseOnCommandLine))]
      // A resumed upgrade was checked at its start, unless this command has changed its target.
      return resumedRecord === record ? [] : checkNewTarget(desired, resumedRecord, beforeRun)
    },
    // Before the first question, check that this machine can provide the binaries and certificates for the new release.
    needs: { leadsTo: desired.cluster },
    ask: async () => {
      const names = desired.cluster.nodes.map(({ name }) => name)
      for (const message of isNew
        ? [...restartNotes(upgradePath), ...changedDefaults(desired.cluster, upgradePath)]
        : [])
        session.emit({ type: 'note', message })
      // Protections are safety flags that etcd-deploy turns on by default, at the next restart.
      const pending = pendingProtections(desired.cluster, observed)
      if (pending.length > 0) session.emit({ type: 'note', message: `this also turns on ${protectionsText(pending)}` })
      const why = 'to run another release'
      if (isNew) await confirmQuorumImpact(desired, options, { names, why }, observed)
      else
        await confirmUnavoidableDowntime(
          desired,
          options,
          { names: membersOnOldRelease(desired.cluster, observed), why },
          observed,
        )
    },
    // Save a snapshot before the first change, from the members as they are now.
    snapshot: { of: session },
    editInventory: async (saveRecord) => {
      const enablesV2 = needsEnableV2(desired.cluster, upgradePath, observed)
      if (enablesV2)
        session.emit({
          type: 'note',
          message: 'the cluster has keys of the v2 API, which etcd 3.4 serves only with enable-v2',
        })
      const first = upgradePath.past === undefined ? '' : 'twice, the second time '
      const editing = { ...session, purpose: `restart the members ${first}with etcd ${upgradePath.to}` }
      const { cluster, isEdited } = await editRelease(editing, upgradePath.to, {
        beforeWriting: () => saveRecord(),
        enablesV2,
      })
      // If code computes the version, the user must edit it. `open` leaves the operation unfinished until then.
      const message = `${cluster.file} does not have the new release yet`
      return { cluster, ...(!isEdited && { open: { message, next: 'edit it, then run:' } }) }
    },
    report: async (editedSession, { observed: after }) => {
      editedSession.emit({
        type: 'note',
        message: resultText({ ...editedSession.cluster, version: upgradePath.to }, after),
      })
      if (upgradePath.downgrade === 'begun') await backUpAfterDowngrade(editedSession)
    },
  }
}

/** The running members whose release is not `cluster.version`. */
function membersOnOldRelease(cluster: Cluster, observed: ObservedState): NodeName[] {
  return reachedHosts(hostsOf(cluster, observed))
    .filter(
      ([, hostState]) => hostState.etcd?.status !== undefined && hostState.etcd.status.version !== cluster.version,
    )
    .map(([name]) => name)
}

async function checkNewUpgrade(
  desired: Session,
  upgradePath: UpgradePath,
  beforeRun: BeforeRun,
  isReleaseOnCommandLine: boolean,
): Promise<Problem[]> {
  const { observed } = beforeRun
  const { cluster, emit } = desired
  await refuseEarly(desired, observed, preflightOptions(beforeRun))
  const nodeCountWarnings = countWarnings(cluster.nodes.length)
  for (const message of cluster.warnings.filter((each) => !nodeCountWarnings.includes(each)))
    emit({ type: 'warning', message })
  refuse(desired, flawProblems((await desired.state.openPki())?.flaws ?? []))
  const newerMembers = isReleaseOnCommandLine ? [] : checkOutdated(cluster, observed)
  const problems = await firstProblems([
    () => checkClusterForUpgrade(desired, upgradePath, observed, newerMembers),
    () => checkSameData(desired, observed),
  ])
  // Download only if there is nothing worse than a warning.
  if (problems.every(({ warning }) => warning)) await downloadBinaries(desired, observed)
  return problems
}

async function checkNewTarget(desired: Session, recorded: OperationRecord, beforeRun: BeforeRun): Promise<Problem[]> {
  const { observed } = beforeRun
  const problems = checkInstalled(desired.cluster, observed)
  if (problems.length > 0) return problems
  await refuseEarly(desired, observed, { recorded, ...preflightOptions(beforeRun) })
  await downloadBinaries(desired, observed)
  return []
}

/**
 * The options for the preflight checks: members may run different releases, and the unfinished operations that this run
 * resumes or suspends are no reason to refuse.
 */
function preflightOptions({ unfinished }: BeforeRun): ProviderRequest {
  return { ...upgrading, operation: [operationName, ...recordNames(unfinished)] }
}

/** Downloads the binaries before the upgrade begins, so that it does not begin without them. */
async function downloadBinaries(session: Session, observed: ObservedState): Promise<void> {
  const architectures = new Set(reachedHosts(observed).flatMap(([, hostState]) => hostState.architecture ?? []))
  await fetchBinaries({ ...session, architectures, download: true })
}

function resultText(cluster: Cluster, observed: ObservedState): string {
  const held = [...holdsIn(cluster, observed).keys()].join(', ')
  return held === ''
    ? `every member runs etcd ${cluster.version}`
    : `all other members run etcd ${cluster.version}; ${held} will get it when the hold ends`
}
