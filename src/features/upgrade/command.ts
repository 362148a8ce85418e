import { refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { bringBinaries } from '#desired/fetch-binaries.ts'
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
  type Plan,
} from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import type { ProviderWishes } from '#session/stages/etcd-provider.ts'
import { refuseEarly, refuseMismatch } from '#session/stages/preflight-run.ts'
import { checkSameData } from '#session/stages/same-data.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { changedDefaults } from './changed-defaults.ts'
import { checkAlarms, checkAuth } from './check-cluster.ts'
import { checkInstalled, checkOutdated, checkPath, checkUpgrade } from './checks.ts'
import { wasReverted, editRelease, withRelease } from './edit-release.ts'
import { upgradeProbe } from './probe.ts'
import { upgrading } from './recorded.ts'
import { savedSnapshot } from './saved-snapshot.ts'
import {
  recordToResume,
  releaseOf,
  turned,
  wayArguments,
  wayRecorded,
  wayTo,
  type UpgradePath,
} from './upgrade-path.ts'
import { checkV2Keys, needsEnableV2 } from './v2-keys.ts'

const operationName = 'upgrade'

/** Upgrades or downgrades etcd on all members. The current release is read from the members. */
export function upgrade(release: string | undefined, options: OperationOptions): Promise<ExitCode> {
  return withSession({ command: operationName }, options, async (session) => {
    const isAsked = release !== undefined && options.abort !== true
    const asked = isAsked ? await clusterAt(session, release) : undefined
    return runOperation(session, options, operationOf(session, options, asked))
  })
}

/** Returns the cluster with the new release. An unsupported version step is reported before invalid settings. */
async function clusterAt(session: Session, release: string): Promise<Cluster> {
  const { cluster } = await withRelease(session, release).catch(async (error: unknown) => {
    const [from, to] = [session.cluster.version, parseVersion(release)]
    if (to !== undefined) refuse(session, checkPath(from, to, await savedSnapshot(session, { from, to })))
    throw error
  })
  return cluster
}

/** `asked` is the cluster with the release from the command line. */
function operationOf(session: Session, options: OperationOptions, asked: Cluster | undefined): Operation {
  const { cluster } = session
  return {
    name: operationName,
    confirmClaim: async (claim, observed) => {
      const { from, to } = wayRecorded(claim)
      const releases = reachedHosts(observed).flatMap(([, on]) => releaseOf(cluster, on) ?? [])
      // Cancelling writes `from` into the inventory.
      if (options.abort === true)
        return cluster.version !== to || releases.every((each) => each === from)
          ? {}
          : { lacks: [`the version was ${from}`] }
      // An outdated inventory can name an older release, and one host must not turn that into a downgrade.
      const majority = quorumOf(cluster.nodes.length)
      const isUpward = releases.length >= majority && releases.every((release) => compareVersions(to, release) >= 0)
      const isInInventory = cluster.version === to && (isUpward || hostsClaiming(claim, observed).length >= majority)
      if (asked === undefined && !isInInventory) return { lacks: [] }
      const { version } = asked ?? cluster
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
        const { from, to } = wayRecorded(record)
        if (cluster.version === to) await editRelease(session, from)
      },
    },
    observe: () => observeHosts(session, [upgradeProbe]),
    decide: (found) => {
      const members = withoutNewNodes(session, found.observed)
      return decide(members, options, asked, { ...found, observed: hostsOf(members.cluster, found.observed) })
    },
  }
}

async function decide(
  session: Session,
  options: OperationOptions,
  asked: Cluster | undefined,
  found: BeforeRun,
): Promise<Plan | undefined> {
  const { observed, own } = found
  const isMember = ({ name }: Node): boolean => session.cluster.nodes.some((node) => node.name === name)
  const desired =
    asked === undefined ? session : { ...session, cluster: { ...asked, nodes: asked.nodes.filter(isMember) } }
  refuse(session, releaseProblems(desired.cluster.version))
  const record = own === undefined ? newRecord(desired, found) : await resumed(session, own, asked, observed)
  if (record !== undefined) return planOf(session, desired, options, { ...found, record, isNamed: asked !== undefined })
  // Without an edit, no lock is needed, and so no passphrase of the shared state.
  const check = desired.cluster.version === session.cluster.version ? refuseMismatch : refuseEarly
  await check(desired, observed, changeDuring(found))
  await editRelease(session, desired.cluster.version)
  session.emit({ type: 'note', message: `every member runs etcd ${desired.cluster.version}` })
  return undefined
}

function newRecord({ cluster }: Session, { observed, suspended }: BeforeRun): OperationRecord | undefined {
  const way = wayTo(cluster, observed)
  if (way === undefined) return undefined
  const finish = suggest`upgrade`
  return beginOperation({ name: operationName, args: wayArguments(way), finish }, suspended)
}

/**
 * Resumes the unfinished upgrade without a release or with the same one. Another release of the new minor version
 * replaces it, and one of the old minor version rolls back.
 */
async function resumed(
  session: Session,
  recorded: OperationRecord,
  asked: Cluster | undefined,
  observed: ObservedState,
): Promise<OperationRecord> {
  const way = wayRecorded(recorded)
  if (asked === undefined && (await wasReverted(session, way.to)))
    throw refusedError({
      message: `an upgrade to ${way.to} is unfinished, but ${session.cluster.file} has version ${session.cluster.version}`,
      tried: 'compare the operation record with the inventory',
      next: [
        `to resume it: ${suggest`upgrade ${way.to}`}`,
        `to cancel it if no member runs ${way.to} yet: ${abortLine(recorded)}`,
        `to roll back: ${suggest`upgrade ${session.cluster.version}`}`,
      ],
    })
  if (asked === undefined || asked.version === way.to) return recordToResume(session.cluster, recorded, observed)
  const other = turned(way, asked, observed)
  if (other !== undefined) return { ...recorded, args: wayArguments(other) }
  throw refusedError({
    code: 'operation-unfinished',
    message: `an upgrade from ${way.from} to ${way.to} is unfinished`,
    tried: `upgrade to ${asked.version} instead`,
    answered: `no reachable member still runs the minor version of ${way.from}, or ${asked.version} has another minor version than both`,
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
  found: BeforeRun & { record: OperationRecord; isNamed: boolean },
): Plan {
  const { record, observed, own, isNamed } = found
  const way = wayRecorded(record)
  const isNew = own === undefined
  return {
    record,
    check: async () => {
      const lockouts = lockoutProblems(desired.cluster.auth, way.from, way.to)
      if (isNew) return [...lockouts, ...(await checkBegin(desired, way, found, isNamed))]
      return own === record ? [] : checkTurn(desired, own, found)
    },
    needs: { leadsTo: desired.cluster },
    ask: async () => {
      const names = desired.cluster.nodes.map(({ name }) => name)
      for (const message of isNew ? changedDefaults(desired.cluster, way) : []) session.emit({ type: 'note', message })
      const pending = pendingProtections(desired.cluster, observed)
      if (pending.length > 0) session.emit({ type: 'note', message: `this also turns on ${protectionsText(pending)}` })
      const why = 'to run another release'
      if (isNew) await confirmQuorumImpact(desired, options, { names, why }, observed)
      else
        await confirmUnavoidableDowntime(
          desired,
          options,
          { names: stillOld(desired.cluster, observed), why },
          observed,
        )
    },
    snapshot: { of: session },
    editInventory: async (keep) => {
      const enablesV2 = needsEnableV2(desired.cluster, way, observed)
      if (enablesV2)
        session.emit({
          type: 'note',
          message: 'the cluster has keys of the v2 API, which etcd 3.4 serves only with enable-v2',
        })
      const editing = { ...session, purpose: `restart the members with etcd ${way.to}` }
      const { cluster, isEdited } = await editRelease(editing, way.to, { beforeWriting: () => keep(), enablesV2 })
      const message = `${cluster.file} does not have the new release yet`
      return { cluster, ...(!isEdited && { open: { message, next: 'edit it, then run:' } }) }
    },
    report: async (now) => {
      now.emit({ type: 'note', message: `every member runs etcd ${way.to}` })
      if (way.downgrade === 'begun') await backUpAfterDowngrade(now)
    },
  }
}

/** The members that run with another release than that of the inventory. */
function stillOld(cluster: Cluster, observed: ObservedState): NodeName[] {
  return reachedHosts(hostsOf(cluster, observed))
    .filter(([, on]) => on.etcd?.status !== undefined && on.etcd.status.version !== cluster.version)
    .map(([name]) => name)
}

async function checkBegin(desired: Session, way: UpgradePath, found: BeforeRun, isNamed: boolean): Promise<Problem[]> {
  const { observed } = found
  const { cluster, emit } = desired
  await refuseEarly(desired, observed, changeDuring(found))
  const ofCount = countWarnings(cluster.nodes.length)
  for (const message of cluster.warnings.filter((each) => !ofCount.includes(each))) emit({ type: 'warning', message })
  refuse(desired, flawProblems((await desired.state.openPki())?.flaws ?? []))
  const problems = await firstProblems([
    async () => [
      ...checkUpgrade(cluster, observed, await savedSnapshot(desired, way)),
      ...(isNamed ? [] : checkOutdated(cluster, observed)),
    ],
    () => checkV2Keys(desired, way, observed),
    () => checkAuth(desired, way, observed),
    () => checkAlarms(desired, observed),
    () => checkSameData(desired, observed),
  ])
  if (problems.every(({ warning }) => warning)) await bring(desired, observed)
  return problems
}

async function checkTurn(desired: Session, recorded: OperationRecord, found: BeforeRun): Promise<Problem[]> {
  const { observed } = found
  const problems = checkInstalled(desired.cluster, observed)
  if (problems.length > 0) return problems
  await refuseEarly(desired, observed, { recorded, ...changeDuring(found) })
  await bring(desired, observed)
  return []
}

function changeDuring({ unfinished }: BeforeRun): ProviderWishes {
  return { ...upgrading, operation: [operationName, ...recordNames(unfinished)] }
}

/** Downloads the binaries before the upgrade begins, so that it does not begin without them. */
async function bring(session: Session, observed: ObservedState): Promise<void> {
  const architectures = new Set(reachedHosts(observed).flatMap(([, on]) => on.architecture ?? []))
  await bringBinaries({ ...session, architectures, download: true })
}
