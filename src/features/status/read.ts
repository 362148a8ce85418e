import { DeployError, warningOf } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { wireCredentials } from '#desired/peer-port.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { runScript } from '#engine/run-script.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, RevealSecret, NodeName } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { askCluster, memberToAsk, type ClusterAnswers } from '#observe/ask-cluster.ts'
import { membersWithoutQuorum } from '#observe/data/known-members.ts'
import { holdsIn, withoutHeld } from '#observe/holds.ts'
import { observeHosts, type ObserveContext } from '#observe/hosts.ts'
import { withoutClients } from '#observe/log-without-clients.ts'
import { logFileOf } from '#observe/member-log.ts'
import { isHealthy, isLeaderless, mayBeMember } from '#observe/members.ts'
import { readRejectedSources } from '#observe/network/rejected-sources.ts'
import { withoutStartQuestions } from '#observe/network/start-questions.ts'
import { observeWires } from '#observe/network/tls-endpoints.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { FormerMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkRevoked } from '#preflight/certificates/validity.ts'
import { checkLostFiles } from '#preflight/data/lost-files.ts'
import { lostQuorumProblems } from '#preflight/lost-host.ts'
import {
  FormerMemberWarning,
  formerMembersOutside,
  formerMemberWarning,
  isOfPresentCluster,
  returnedNodes,
} from '#preflight/members/former-members.ts'
import { stalledRemoval, votersDuring } from '#preflight/members/stalled-removal.ts'
import { unstartedProblems } from '#preflight/members/unstarted.ts'
import { memberRemarks } from '#preflight/remarks.ts'
import { isRestore, operationNodes } from '#preflight/typed-operation.ts'
import { mayAdviseRecover, statesIn, hasEndedElsewhere, unfinishedOperation } from '#preflight/unfinished.ts'
import { checkUnshared } from '#preflight/unshared.ts'
import { activityOf, observeFormerMembers, type FormerMemberState } from '#session/forget-former-members.ts'
import { liveRun } from '#session/live-run.ts'
import type { KnownOperation } from '#session/operation/recorded.ts'
import { isTooLateToAbort, knownOperation, readDeadEnd } from '#session/operation/registry.ts'
import { EtcdProvider } from '#session/stages/etcd-provider.ts'
import { wholeInventory } from '#session/stages/scope.ts'
import type { StatusWarning } from '#session/status-section.ts'
import type { StoredState } from '#state/state.ts'
import { observeDrift, currentStage, type ObservedDrift, type OperationProgress } from './drift.ts'
import { downgradeWarnings } from './enabled-downgrade.ts'
import { driftOfFound } from './found-drift.ts'
import { historyWarnings } from './history.ts'
import { urlsToAsk } from './member-reading.ts'
import { peerNameWarnings } from './peer-names.ts'
import type { StatusReading } from './reading.ts'
import { recordedVoters } from './recorded-voters.ts'
import { readEarly, readSections, type SectionReadings } from './sections.ts'
import { readSlowDisks } from './slow-disks.ts'

/**
 * Collects the facts for `status`, and changes nothing. Reads the hosts and the ports of all members in parallel, then
 * asks one healthy member for cluster-wide data, and finds the drift: how the hosts differ from the inventory.
 *
 * Former members belong to a cluster that was removed or replaced, and may no longer be in the inventory. With
 * `reveal`, which reads the secrets for logins, their hosts are read too.
 */
export async function readStatus(
  session: ObserveContext & { state: StoredState; reveal?: RevealSecret },
  readMachines: () => Promise<SectionReadings>,
): Promise<StatusReading> {
  const { signal, reveal } = session
  const { default: playbook } = await import('../../../playbooks/up.ts')
  const { pki, pkiWarnings } = await readPki(session.state)
  const formerMembers = formerMembersOutside(session.cluster, pki)
  // `wire` is what the members' ports answer, such as their metrics. `machineReadings` is about the machines of
  // clients, and `early` is what other features can read without waiting for the observed state.
  const [{ cluster, observed: firstObserved }, wire, localRecord, machineReadings, early] = await Promise.all([
    observeMembers({ ...session, testsLinks: true }),
    observeWires(session, wireCredentials(session.cluster, pki)),
    session.state.record.read(),
    readMachines(),
    readEarly(session),
  ])
  // Hosts of a removed cluster may have come back with a leader of their own, beside which the current members would
  // look outdated. Read again without them; they are reported as former members.
  const returned = returnedNodes(session.cluster, firstObserved, pki)
  const nodes = session.cluster.nodes.filter((node) => !returned.includes(node))
  if (returned.length > 0 && nodes.length > 0) {
    const connections = new Map([...session.connections].filter(([host]) => nodes.some(({ name }) => name === host)))
    return readStatus({ ...session, connections, cluster: { ...session.cluster, nodes } }, async () => machineReadings)
  }
  // People work on the hosts of held members, so nothing that is found there is a problem.
  const holds = holdsIn(cluster, firstObserved)
  const context = {
    ...session,
    cluster,
    connections: new Map([...session.connections].filter(([host]) => !holds.has(host))),
  }
  const { unfinished, observed, provider, progress } = await duringOperation({ ...session, cluster }, firstObserved, {
    operation: localRecord,
    pki,
  })
  // A removal is stalled if the quorum was lost after the node left the inventory, but before etcd removed its member.
  const stalled = stalledRemoval(cluster, unfinished, observed)
  const [asked, journals, rejected, hostReadings, formerMemberStates, drift, activeRun, storedMembers] =
    await Promise.all([
      askHealthyMember(context, observed, formerMembers),
      readJournals(context, observed),
      readRejectedSources(context, observed, wire),
      // Discard the early readings if another tool runs some members (`cluster` then differs): they came from the wrong
      // logs.
      readSections(context, pki, observed, cluster === session.cluster ? early : new Map()),
      // In parallel with `askHealthyMember`, because both may wait for the same unreachable hosts.
      reveal === undefined
        ? undefined
        : observeFormerMembers({ cluster, signal, reveal }, formerMembers, (settings) =>
            isOfPresentCluster(pki, settings),
          ),
      driftOfFound(cluster, observed) ??
        // If a removal is stalled, report only that. The advice of other refusals would ignore the leaving member.
        (stalled && { kind: 'seen' as const, changes: [], refused: [stalled.error] }) ??
        observeDrift(
          { provider, stages: playbook.stages, hasPki: pki !== undefined, target: progress?.target },
          observed,
        ),
      // Is another run still working on the operation? `status` holds no lock itself, so its own name as a holder is
      // empty.
      unfinished && liveRun({ ...session, fence: { dir: layoutOf(cluster).lockDir, holder: '' } }),
      // Without quorum, get the member list from a single member, or from the newest database.
      unfinished === undefined ? membersWithoutQuorum(context, observed) : undefined,
    ])
  // These operations update `pki/` only after they have changed the members, so its list of voters may be outdated.
  const changesMembers = operationNodes(unfinished).length > 0 || isRestore(unfinished)
  const voters = changesMembers
    ? votersDuring(cluster, stalled)
    : recordedVoters(cluster, pki?.records.formed?.members, observed, storedMembers)
  // The advice for a lost quorum suggests `recover`, so give it only if no unfinished operation forbids that command.
  const mayRecover = mayAdviseRecover(unfinished, statesIn(cluster, observed))
  // Any other node gets new certificates when it is added.
  const memberNodes = cluster.nodes.filter((node) => mayBeMember(cluster, node, observed))
  // Only the warnings of these checks are needed: refusals appear in the drift, and former members follow below.
  const checkWarnings = [
    ...provider.check(observed),
    ...memberRemarks(cluster, observed),
    ...unstartedProblems(cluster, observed, storedMembers),
    ...(mayRecover ? lostQuorumProblems(cluster, observed, voters) : []),
  ]
    .filter(({ warning, error }) => warning === true && !(error instanceof FormerMemberWarning))
    .concat(checkRevoked({ ...cluster, nodes: memberNodes }, pki), checkUnshared(cluster, observed))
    .concat(namesDeletedData(drift) || isRestore(unfinished) ? [] : checkLostFiles(cluster, observed))
  const aboutFormerMembers = formerMembers.flatMap((member) =>
    formerMemberWarnings(cluster, member, formerMemberStates?.get(member), asked),
  )
  // Ignore the local record of an operation that was finished from another machine.
  const validLocalRecord = hasEndedElsewhere(observed, localRecord) ? undefined : localRecord
  const allWarnings = [
    ...(pkiWarnings.length > 0 ? pkiWarnings : uncheckedDrift(drift)),
    ...checkWarnings.map(statusWarning),
    ...downgradeWarnings(cluster, observed, unfinished),
    ...aboutFormerMembers,
    ...peerNameWarnings(cluster, observed),
  ]
  return {
    cluster,
    observed,
    wire,
    asked,
    drift,
    journals,
    rejected,
    ofSections: new Map([...machineReadings, ...hostReadings]),
    operation: validLocalRecord,
    isTooLateToAbort: unfinished !== undefined && (await isTooLateToAbort(context, unfinished, observed)),
    deadEnd: unfinished && (await readDeadEnd(context, unfinished, observed)),
    runBy: activeRun?.holder,
    recordedVoters: voters,
    progress: progress?.text,
    warnings: [
      ...allWarnings,
      ...(await readSlowDisks(context, wire)),
      ...(await historyWarnings(context, { observed, wire })),
    ],
    now: new Date(),
  }
}

function statusWarning({ error, isNote }: Problem): StatusWarning {
  return { ...warningOf(error), severity: isNote === true ? 'note' : 'attention' }
}

/**
 * Whether the drift already reports deleted data. It does not on a controller without `pki/`, or if another refusal
 * comes first.
 */
function namesDeletedData(drift: ObservedDrift): boolean {
  return drift.kind === 'seen' && drift.refused.some(({ code }) => code === 'data-deleted' || code === 'data-replaced')
}

/** Warns if an error prevented the drift check. That needs attention, like a check that has failed. */
function uncheckedDrift(drift: ObservedDrift): StatusWarning[] {
  if (drift.kind !== 'not-seen' || drift.cause === undefined) return []
  const warning = statusWarning({ error: drift.cause })
  if (drift.cause.code !== 'pki-missing') return [warning]
  const message = 'this controller has no pki/, so it can check neither the drift nor the certificates of clients'
  return [{ ...warning, host: undefined, message }]
}

/**
 * Finds the `unfinished` operation, such as an upgrade, from the controller's record (`operation`) and those of the
 * hosts. Also returns the `provider`, which computes the desired state and runs the checks for the drift. It acts as a
 * part of that operation, or its checks would refuse because of it, and the refusal would count as drift.
 */
async function duringOperation(
  context: ObserveContext & { state: StoredState },
  first: ObservedState,
  { operation, pki }: { operation: OperationRecord | undefined; pki: PkiStore | undefined },
) {
  const { cluster, emit, signal, state } = context
  const unfinished = unfinishedOperation(first, operation)
  const known = unfinished === undefined ? undefined : await knownOperation(unfinished)
  // The stage of an operation may depend on data that only its own probes read.
  const probes = known?.running.probes
  const withHeld = probes === undefined ? first : await observeHosts({ ...context, testsLinks: true }, probes)
  const observed = withoutHeld(cluster, withHeld)
  // `up` ends with restarts that turn on protective etcd settings which members lack, so those count as drift too.
  const change =
    unfinished === undefined ? { turnsOnProtections: true } : { operation: unfinished.name, ...known?.running }
  const options = { cluster, emit, signal, scope: wholeInventory, recorded: operation, ...change }
  const provider = pki === undefined ? new EtcdProvider(options, state) : await EtcdProvider.open(options, state)
  return { unfinished, observed, provider, progress: known && (await progressIn(provider, known, observed)) }
}

/** Warns of a member of a removed or replaced cluster, unless it is known to have stopped. */
function formerMemberWarnings(
  cluster: Cluster,
  member: FormerMember,
  state: FormerMemberState | undefined,
  asked: ClusterAnswers | undefined,
): StatusWarning[] {
  // Compare the cluster ID, as a member of another cluster may now use the address.
  const serves = clientUrls(cluster, member).some(
    (url) => asked?.others.get(url)?.status?.clusterId === member.clusterId,
  )
  if (!serves && state === 'stopped') return []
  const activity = serves ? 'still serves clients' : activityOf(state)
  const warning = warningOf(formerMemberWarning(cluster, member, activity))
  if (member.gone !== true) return [{ ...warning, severity: 'attention' }]
  // The user has declared this host dead with `--gone`. So silence is expected, and any sign of life is an error.
  return [{ ...warning, severity: activity === 'may still run' ? 'note' : 'error' }]
}

/**
 * If `pki/` cannot be opened, `status` continues without it. It reports why, as the user might otherwise think that
 * files are missing from it.
 */
async function readPki(state: StoredState): Promise<{ pki: PkiStore | undefined; pkiWarnings: StatusWarning[] }> {
  try {
    return { pki: await state.openPki(), pkiWarnings: [] }
  } catch (error) {
    const warning =
      error instanceof DeployError ? warningOf(error) : { host: undefined, message: (error as Error).message, next: [] }
    return { pki: undefined, pkiWarnings: [{ ...warning, severity: 'attention' }] }
  }
}

/** Returns undefined if the desired state cannot be computed. The drift then contains the reason. */
async function progressIn(
  provider: EtcdProvider,
  known: KnownOperation,
  observed: ObservedState,
): Promise<OperationProgress | undefined> {
  const desired = await provider.prepare(observed, { purpose: 'plan' }).catch(() => undefined)
  return desired === undefined ? undefined : currentStage(known, desired, observed)
}

/**
 * Asks one member for the alarms, and has it check the members whose hosts are unreachable, and the former members.
 * Returns undefined if that fails.
 */
async function askHealthyMember(
  { cluster, connections, signal }: ObserveContext,
  observed: ObservedState,
  formerMembers: readonly FormerMember[],
): Promise<ClusterAnswers | undefined> {
  const node = memberToAsk(cluster, observed)
  const connection = node === undefined ? undefined : connections.get(node.name)
  if (node === undefined || connection?.kind !== 'connected') return undefined
  try {
    // Never connect to a `guessed` address, which may belong to another machine.
    const formerMemberUrls = formerMembers
      .filter(({ guessed }) => guessed !== true)
      .flatMap((member) => clientUrls(cluster, member))
    const others = [...urlsToAsk(cluster, observed), ...formerMemberUrls]
    const listed = activeAlarms(observed)
    // Skip the request if it could tell nothing new.
    if (others.length === 0 && listed.length === 0 && listsAlarms(reached(observed, node.name)))
      return { through: node.name, alarms: [], others: new Map() }
    const asked = await askCluster(cluster, { node, host: connection.host, others }, signal)
    // The alarm list needs quorum. Without it, use the alarms in the status of each member.
    return asked.alarms === undefined && listed.length > 0 ? { ...asked, alarms: listed } : asked
  } catch (error) {
    if (signal.aborted) throw error
    return undefined
  }
}

/**
 * Whether the member's status already lists all alarms. It does if it has served a read through the quorum, and does
 * not hide them.
 */
function listsAlarms(hostState: ReachedHost | undefined): boolean {
  return isHealthy(hostState) && hostState?.etcd?.hidesAlarms !== true
}

/** The last journal lines of each member that is not healthy, from which `diagnose` finds the cause. */
export async function readJournals(
  { cluster, connections, signal }: Pick<ObserveContext, 'cluster' | 'connections' | 'signal'>,
  observed: ObservedState,
): Promise<ReadonlyMap<NodeName, string>> {
  const unhealthy = reachedHosts(observed).filter(([, hostState]) => hostState.unit.loaded && !isHealthy(hostState))
  const endpoints = [
    ...cluster.nodes.map(({ peer }) => peer),
    ...reachedHosts(observed).flatMap(([, hostState]) => hostState.addresses),
  ]
  const addresses = new Set(endpoints.map(({ address }) => address))
  const read = unhealthy.map(async ([name, hostState]): Promise<[NodeName, string][]> => {
    const connection = connections.get(name)
    if (connection?.kind !== 'connected') return []
    const script = {
      text: readJournalScript,
      args: [cluster.service.name, logFileOf(cluster.nodes.find((node) => node.name === name))],
    }
    const options = { what: 'read the journal', signal, timeoutMs: 5000 }
    const result = await runScript(connection.host, script, options).catch(() => undefined)
    return [
      [
        name,
        withoutClients(withoutStartQuestions(lastStarts(result?.stdout ?? '')), {
          hosts: addresses,
          hasAnswered: isLeaderless(hostState),
        }),
      ],
    ]
  })
  return new Map((await Promise.all(read)).flat())
}

/** Keeps the lines of the last start, and of the previous one if it failed. Older lines may name an outdated cause. */
export function lastStarts(journal: string): string {
  const starts = journal.split(/^(?=Starting .*etcd member )/m)
  const [before = '', last = ''] = starts.slice(-2)
  if (starts.length === 1) return journal
  return /^\S+: Failed with result/m.test(before) ? before + last : last
}

const readJournalScript = shellFile(import.meta.url, './read-journal.sh')
