import { exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest, suggestAsIs } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusalOn } from '#engine/problem.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { findEtcd } from '#found/find-etcd.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { beginOperation } from '#session/operation/record.ts'
import { runOperation, type BeforeRun, type OperationOptions, type OperationPlan } from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { singleChange, someMembers } from '#session/stages/scope.ts'
import { adopting } from '../change.ts'
import { confirmDifferences, withAccepted, type ConsentOptions } from '../differences/consent.ts'
import { accessOption, compareMembers, futurePki } from '../differences/differences.ts'
import { compareDirectories } from '../differences/directories.ts'
import { expiredPeers } from '../obstacles/expired-peers.ts'
import { checkUnmanagedHosts } from '../obstacles/preflight.ts'
import { discoverCas } from '../survey/found-cas.ts'
import { obstaclesOf, pairsOf } from '../survey/found-members.ts'
import { asksForUser, installRootCertificate, lendRootCertificate } from '../survey/root-certificate.ts'
import { refuseUnread } from '../survey/unread-hosts.ts'
import { needsTakeback } from '../takeback/need.ts'
import { planTakeback } from '../takeback/plan.ts'
import { reportAftermath } from './aftermath.ts'
import { checkHealth, checkName, checkWithoutLogin } from './checks.ts'
import { confirmConversion } from './confirm.ts'
import {
  checkAdoptedCas,
  readProvidedCas,
  refuseKeyWithoutCertificate,
  refuseOtherCas,
  type CaOptions,
} from './given-cas.ts'
import { preparePki } from './import-certificates.ts'
import { keepBinaries } from './keep-binaries.ts'
import { securePeerUrl } from './secure-peer-url.ts'

export interface ConvertOptions extends OperationOptions, ConsentOptions, CaOptions {}

const operationName = 'adopt'

/**
 * Runs `adopt --convert`, which does one of two things. A conversion restarts members that another tool has set up as
 * units of etcd-deploy, with the same data. A takeback rebuilds the lost directory `pki/` from the hosts of a cluster
 * that etcd-deploy has set up. The same command resumes after an interruption.
 */
export function convert(options: ConvertOptions): Promise<ExitCode> {
  return withSession({ command: 'adopt --convert' }, options, async (session) => {
    refuseKeyWithoutCertificate(options, { needsKey: false })
    // `runOperation` calls `observe`, `target` and `decide` in this order. These variables carry their results along.
    let observedCluster = { cluster: session.cluster, isRootLent: false }
    let isTakeback = false
    let isTakebackUnfinished = false
    const code = await runOperation(session, options, {
      name: operationName,
      // Accept the record of an interrupted run even if only a host has it: it has no arguments to forge, and `decide`
      // asks the user again.
      confirmClaim: () => ({}),
      // `--abort` has nothing to undo besides the record.
      cancellation: { undo: () => Promise.resolve() },
      observe: async () => {
        const { observed, ...read } = await observeAsRoot(session, options)
        observedCluster = read
        isTakeback =
          unconverted(session.cluster, observed).length === 0 &&
          (await needsTakeback(
            session.cluster,
            observed,
            await session.state.openPki(),
            await readProvidedCas(options),
          ))
        return observed
      },
      // A takeback is allowed during another unfinished operation, as none can finish without `pki/`.
      target: () => ({ takesBack: isTakeback }),
      decide: async (beforeRun) => {
        if (!isTakeback)
          return decide({ ...session, cluster: observedCluster.cluster }, options, { ...beforeRun, ...observedCluster })
        const plan = await planTakeback(session, options, { ...beforeRun, given: await readProvidedCas(options) })
        isTakebackUnfinished = plan === 'unfinished'
        return plan === 'unfinished' ? undefined : plan
      },
    })
    // This exit code (4) means that something still needs the user's attention.
    return isTakebackUnfinished ? exitCode.differs : code
  })
}

/**
 * Reads the hosts. If etcd's authentication rejects that, puts a temporary certificate for the user root on the hosts,
 * and reads them again. `isRootLent` tells whether it has done so.
 */
async function observeAsRoot(
  session: Session,
  options: ConvertOptions,
): Promise<{ cluster: Cluster; observed: ObservedState; isRootLent: boolean }> {
  const { cluster, observed } = await observeMembers(session)
  refuseKeyWithoutCertificate(options, { needsKey: unconverted(cluster, observed).length > 0 })
  if (!asksForUser(observed)) return { cluster, observed, isRootLent: false }
  const sessionWithMembers = { ...session, cluster }
  const etcds = await findUnmanagedEtcds(sessionWithMembers, [...observed.hosts.keys()])
  const check = () => checkWithoutLogin(sessionWithMembers, etcds, observed)
  const clusterWithRoot = await lendRootCertificate(sessionWithMembers, {
    etcds,
    observed,
    given: await readProvidedCas(options),
    check,
  })
  if (clusterWithRoot === undefined) return { cluster, observed, isRootLent: false }
  return { ...(await observeMembers({ ...session, cluster: clusterWithRoot })), isRootLent: true }
}

/** Plans the conversion. Returns undefined if nothing is left to convert. */
async function decide(
  session: Session,
  options: ConvertOptions,
  { observed, resumedRecord, wasClaimed, isRootLent }: BeforeRun & { isRootLent: boolean },
): Promise<OperationPlan | undefined> {
  const { cluster, emit } = session
  const pendingNodes = unconverted(cluster, observed).filter((name) => session.on?.has(name) !== false)
  const store = await session.state.openPkiToSign()
  // If a run was interrupted after its last conversion, go on, so that its operation record is removed.
  if (pendingNodes.length === 0 && resumedRecord === undefined) {
    refuseUnread(observed, session.on ?? observed.hosts.keys())
    refuseNothingFound(observed)
    emit({ type: 'note', message: 'all members run as units of etcd-deploy already' })
    return undefined
  }
  const pendingEtcds = await findUnmanagedEtcds(session, pendingNodes)
  const userCas = await readProvidedCas(options)
  // Without a `pki/` (`store`), this run creates it. That needs all members, also those that are not converted now:
  // they get certificates too, and their hosts may have the key of the CA.
  const otherNodes =
    store === undefined
      ? [...observed.hosts.keys()].filter((name) => !pendingEtcds.has(name) && reached(observed, name) !== undefined)
      : []
  const allEtcds = new Map([...pendingEtcds, ...(await findUnmanagedEtcds(session, otherNodes))])
  const casOfMembers = store === undefined ? discoverCas(allEtcds, userCas) : []
  refuseOtherCas(userCas, casOfMembers)
  const nodesWithMembers = pairsOf(cluster, pendingEtcds, observed)
  const predictedPki = futurePki(cluster, [...allEtcds.values()], { store, given: userCas })
  const comparisons = [
    compareMembers(cluster, nodesWithMembers, predictedPki),
    compareDirectories(cluster, pendingEtcds, observed),
  ]
  const differences = comparisons.flatMap((each) => each.differences)
  // If only one member is left, its conversion can replace its expired peer certificate.
  const renewableNode = predictedPki.canIssue && pendingNodes.length === 1 ? pendingNodes[0] : undefined
  const obstacles = [
    ...comparisons.flatMap((each) => each.obstacles),
    ...expiredPeers(allEtcds, { memberCount: cluster.nodes.length, renewed: renewableNode }, new Date()),
  ]
  // The command that resumes this run. It needs an option if the conversion changes who may connect.
  const finish = suggest`adopt --convert ${differences.some(({ access }) => access !== undefined) && accessOption}`
  return {
    record:
      resumedRecord ??
      beginOperation({
        name: operationName,
        args: {},
        finish,
      }),
    check: async () => {
      const problems = [
        ...checkName(session, observed),
        ...checkAdoptedCas(cluster, casOfMembers),
        ...[...obstaclesOf(cluster, pendingEtcds, observed), ...obstacles].flatMap(({ member, message, next }) =>
          refusalOn(member, { message, next }),
        ),
        ...(await checkHealth(session, observed, resumedRecord !== undefined)),
      ]
      // The general checks would describe an obstacle a second time, with advice that does not fit an unconverted
      // member.
      if (problems.some(({ warning }) => warning !== true)) return problems
      return [...problems, ...checkUnmanagedHosts(cluster, pendingEtcds.keys(), observed)]
    },
    // Check beforehand that the secrets of features can be read, unless the run is resumed. The binaries are not
    // checked here, as `run` can fall back to those of the hosts.
    needs: { secrets: resumedRecord === undefined },
    ask: async () => {
      if (nodesWithMembers.length > 0) await confirmDifferences(session, differences, options, finish)
      // The user has confirmed a resumed run at its start, unless only the hosts had its record (`wasClaimed`).
      const isAlreadyConfirmed = resumedRecord !== undefined && wasClaimed !== true
      const isOnlyFinishing = resumedRecord !== undefined && pendingEtcds.size === 0
      if (isAlreadyConfirmed || isOnlyFinishing) return
      await confirmConversion(session, options, {
        open: pendingNodes,
        etcds: pendingEtcds,
        cas: casOfMembers,
        observed,
      })
    },
    // Save a plain snapshot first. Do not use the backup job, even if the inventory configures one.
    snapshot: { of: session, hasNoBackups: true },
    run: async (_, about) => {
      await preparePki(session, store, { etcds: allEtcds, given: userCas, observed })
      const withBinaries = pendingEtcds.size === 0 ? session : await keepBinaries(session, pendingEtcds, observed)
      const readySession = isRootLent ? await installRootCertificate(withBinaries, observed) : withBinaries
      await securePeerUrl(session, observed)
      const { default: playbook } = await import('../../../../playbooks/adopt.ts')
      const acceptedSession = { ...readySession, cluster: withAccepted(readySession.cluster, differences) }
      const scope = session.on === undefined ? singleChange : someMembers
      // `scope` selects the checks, and what the run may write. With `mayLackUnits: false`, a host that lacks a unit
      // which `service.dropIn` requires is refused, instead of only causing a warning.
      return runStages(acceptedSession, playbook.stages, options, { ...adopting, ...about, scope, mayLackUnits: false })
    },
    report: async (after, outcome) => reportAftermath(after, pendingEtcds, outcome.observed, options.json !== true),
  }
}

/** The nodes whose member another tool still runs (`found`), or whose conversion was interrupted (`adopting`). */
function unconverted(cluster: Cluster, observed: ObservedState): NodeName[] {
  return reachedHosts(observed).flatMap(([name, hostState]) =>
    hostState.found !== undefined || hostState.files.has(layoutOf(cluster).adopting) ? [name] : [],
  )
}

async function findUnmanagedEtcds(
  session: Session,
  names: readonly NodeName[],
): Promise<ReadonlyMap<NodeName, UnmanagedEtcd>> {
  const entries = await Promise.all(
    names.map(async (name): Promise<[NodeName, UnmanagedEtcd][]> => {
      const pid = session.cluster.nodes.find((node) => node.name === name)?.found?.pid
      const memberEtcd = (await findEtcd(session, name, layoutOf(session.cluster).adminDir)).find(
        (etcd) => etcd.pid === pid,
      )
      return memberEtcd === undefined ? [] : [[name, memberEtcd]]
    }),
  )
  return new Map(entries.flat())
}

/** Throws if no host runs a member or has the marker of a bootstrapped cluster (`formed`). */
function refuseNothingFound(observed: ObservedState): void {
  if (reachedHosts(observed).some(([, hostState]) => hostState.process !== undefined || hostState.formed !== undefined))
    return
  throw refusedError({
    message: 'no host runs an etcd with the data directory of the inventory',
    next: `to write the inventory of a running cluster: ${suggestAsIs`adopt ADDRESS`}`,
  })
}
