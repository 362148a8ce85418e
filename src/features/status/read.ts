import { DeployError, warningOf } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { wireCredentials } from '#desired/peer-port.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { runScript } from '#engine/run-script.ts'
import { starterText } from '#etcd/found-member.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, RevealSecret, NodeName } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { askCluster, memberToAsk, type ClusterAnswers } from '#observe/ask-cluster.ts'
import { membersWithoutQuorum } from '#observe/data/known-members.ts'
import { observeHosts, type ObserveContext } from '#observe/hosts.ts'
import { withoutClients } from '#observe/log-without-clients.ts'
import { logFileOf } from '#observe/member-log.ts'
import { isHealthy, isLeaderless } from '#observe/members.ts'
import { readRejectedSources } from '#observe/network/rejected-sources.ts'
import { observeWires } from '#observe/network/tls-endpoints.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { EndedMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkRevoked } from '#preflight/certificates/validity.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { lostQuorumProblems } from '#preflight/lost-host.ts'
import {
  EndedMemberWarning,
  endedMembersOf,
  endedWarning,
  isOfPresentCluster,
  returnedNodes,
} from '#preflight/members/ended.ts'
import { stalledRemoval, votersDuring } from '#preflight/members/stalled-removal.ts'
import { unstartedProblems } from '#preflight/members/unstarted.ts'
import { memberRemarks } from '#preflight/remarks.ts'
import { isRestore, operationNodes } from '#preflight/typed-operation.ts'
import { checkAdmitted, hasEndedElsewhere, unfinishedOperation } from '#preflight/unfinished.ts'
import { checkUnshared } from '#preflight/unshared.ts'
import { observeEnded } from '#session/forget-ended.ts'
import { liveRun } from '#session/live-run.ts'
import type { KnownOperation } from '#session/operation/recorded.ts'
import { isTooLateToAbort, knownOperation } from '#session/operation/registry.ts'
import { EtcdProvider } from '#session/stages/etcd-provider.ts'
import { wholeInventory } from '#session/stages/scope.ts'
import type { StatusWarning } from '#session/status-section.ts'
import type { StoredState } from '#state/state.ts'
import { observeDrift, currentStage, type ObservedDrift, type OperationProgress } from './drift.ts'
import { downgradeWarnings } from './enabled-downgrade.ts'
import { historyWarnings } from './history.ts'
import { urlsToAsk } from './member-reading.ts'
import { peerNameWarnings } from './peer-names.ts'
import type { StatusReading } from './reading.ts'
import { recordedVoters } from './recorded-voters.ts'
import { readEarly, readSections, type SectionReadings } from './sections.ts'
import { readSlowDisks } from './slow-disks.ts'

/**
 * Reads the hosts and the ports of all members in parallel, then asks one healthy member for cluster-wide data. It
 * changes nothing. With `reveal`, it also connects to the hosts of members of removed clusters, which may no longer be
 * in the inventory.
 */
export async function readStatus(
  session: ObserveContext & { state: StoredState; reveal?: RevealSecret },
  readMachines: () => Promise<SectionReadings>,
): Promise<StatusReading> {
  const { signal, reveal } = session
  const { default: playbook } = await import('../../../playbooks/up.ts')
  const { pki, ofPki } = await readPki(session.state)
  const ended = endedMembersOf(session.cluster, pki)
  const [{ cluster, observed: first }, wire, operation, ofMachines, early] = await Promise.all([
    observeMembers({ ...session, testsLinks: true }),
    observeWires(session, wireCredentials(session.cluster, pki)),
    session.state.record.read(),
    readMachines(),
    readEarly(session),
  ])
  // Returned hosts may have a leader of their own, beside which the present members would look outdated. They count as
  // ended members.
  const returned = returnedNodes(session.cluster, first, pki)
  const nodes = session.cluster.nodes.filter((node) => !returned.includes(node))
  if (returned.length > 0 && nodes.length > 0) {
    const connections = new Map([...session.connections].filter(([host]) => nodes.some(({ name }) => name === host)))
    return readStatus({ ...session, connections, cluster: { ...session.cluster, nodes } }, async () => ofMachines)
  }
  const context = { ...session, cluster }
  const { unfinished, observed, provider, progress } = await duringOperation(context, first, { operation, pki })
  const stalled = stalledRemoval(cluster, unfinished, observed)
  const [asked, journals, rejected, ofHosts, endedStates, drift, live, known] = await Promise.all([
    ask(context, observed, ended),
    readJournals(context, observed),
    readRejectedSources(context, observed, wire),
    // The members of another tool have other logs than those that were read early.
    readSections(context, pki, observed, cluster === session.cluster ? early : new Map()),
    // In parallel with `ask`, because both may wait for the same unreachable hosts.
    reveal === undefined
      ? undefined
      : observeEnded({ cluster, signal, reveal }, ended, (settings) => isOfPresentCluster(pki, settings)),
    notConverted(observed) ??
      // Other refusals would advise repairs that do not know the leaving member.
      (stalled && { kind: 'seen' as const, changes: [], refused: [stalled.error] }) ??
      observeDrift(
        { provider, stages: playbook.stages, hasPki: pki !== undefined, target: progress?.target },
        observed,
      ),
    unfinished && liveRun({ ...session, fence: { dir: layoutOf(cluster).lockDir, holder: '' } }),
    unfinished === undefined ? membersWithoutQuorum(context, observed) : undefined,
  ])
  // These operations change the members before their record in `pki/`.
  const changesMembers = operationNodes(unfinished).length > 0 || isRestore(unfinished)
  const voters = changesMembers
    ? votersDuring(cluster, stalled)
    : recordedVoters(cluster, pki?.records.formed?.members, observed, known)
  const mayRecover = checkAdmitted({ command: 'recover' }, unfinished, { cluster, observed }).length === 0
  const warnings = [
    ...provider.check(observed),
    ...memberRemarks(cluster, observed),
    ...unstartedProblems(cluster, observed, known),
    ...(mayRecover ? lostQuorumProblems(cluster, observed, voters) : []),
  ]
    .filter(({ warning, error }) => warning === true && !(error instanceof EndedMemberWarning))
    .concat(checkRevoked(cluster, pki), checkUnshared(cluster, observed))
    .concat(namesDeletedData(drift) || isRestore(unfinished) ? [] : checkDeletedData(cluster, observed))
  const ofEnded = ended.flatMap((member) => endedWarnings(cluster, member, endedStates?.get(member), asked))
  const local = hasEndedElsewhere(observed, operation) ? undefined : operation
  const allWarnings = [
    ...(ofPki.length > 0 ? ofPki : uncheckedDrift(drift)),
    ...warnings.map(statusWarning),
    ...downgradeWarnings(cluster, observed, unfinished),
    ...ofEnded,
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
    ofSections: new Map([...ofMachines, ...ofHosts]),
    operation: local,
    isTooLateToAbort: unfinished !== undefined && (await isTooLateToAbort(context, unfinished, observed)),
    runBy: live?.holder,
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

/** The drift lacks this refusal on a controller without `pki/`, or if another one comes first. */
function namesDeletedData(drift: ObservedDrift): boolean {
  return drift.kind === 'seen' && drift.refused.some(({ code }) => code === 'data-deleted')
}

/** A check that could not run needs a person, like one that has failed. */
function uncheckedDrift(drift: ObservedDrift): StatusWarning[] {
  if (drift.kind !== 'not-seen' || drift.cause === undefined) return []
  const warning = statusWarning({ error: drift.cause })
  if (drift.cause.code !== 'pki-missing') return [warning]
  const message = 'this controller has no pki/, so it can check neither the drift nor the certificates of clients'
  return [{ ...warning, host: undefined, message }]
}

/** Checks the hosts as part of the unfinished operation. Otherwise its refusal of other commands would count as drift. */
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
  const observed = probes === undefined ? first : await observeHosts({ ...context, testsLinks: true }, probes)
  // The drift includes the restarts with which `up` ends.
  const change =
    unfinished === undefined ? { turnsOnProtections: true } : { operation: unfinished.name, ...known?.running }
  const options = { cluster, emit, signal, scope: wholeInventory, recorded: operation, ...change }
  const provider = pki === undefined ? new EtcdProvider(options, state) : await EtcdProvider.open(options, state)
  return { unfinished, observed, provider, progress: known && (await progressIn(provider, known, observed)) }
}

function endedWarnings(
  cluster: Cluster,
  member: EndedMember,
  state: 'stopped' | 'runs' | undefined,
  asked: ClusterAnswers | undefined,
): StatusWarning[] {
  // A member of another cluster may now use the address.
  const serves = clientUrls(cluster, member).some(
    (url) => asked?.others.get(url)?.status?.clusterId === member.clusterId,
  )
  if (!serves && state === 'stopped') return []
  const does = serves ? 'still serves clients' : state === 'runs' ? 'still runs' : 'may still run'
  const warning = warningOf(endedWarning(cluster, member, does))
  if (does === 'may still run') return [{ ...warning, severity: 'note' }]
  return [{ ...warning, severity: member.gone === true ? 'error' : 'attention' }]
}

/** If `pki/` cannot be opened, `status` continues but reports why. Otherwise a good copy would look incomplete. */
async function readPki(state: StoredState): Promise<{ pki: PkiStore | undefined; ofPki: StatusWarning[] }> {
  try {
    return { pki: await state.openPki(), ofPki: [] }
  } catch (error) {
    const warning =
      error instanceof DeployError ? warningOf(error) : { host: undefined, message: (error as Error).message, next: [] }
    return { pki: undefined, ofPki: [{ ...warning, severity: 'attention' }] }
  }
}

/** `up` changes no member that another tool has set up. */
function notConverted(observed: ObservedState): ObservedDrift | undefined {
  const found = reachedHosts(observed).flatMap(([name, on]) =>
    on.found === undefined ? [] : [`${name} runs ${starterText(on.found.starter)}`],
  )
  if (found.length === 0) return undefined
  return { kind: 'not-seen', why: `${found.join(', ')}; to convert the members: ${suggest`adopt --convert`}` }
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

async function ask(
  { cluster, connections, signal }: ObserveContext,
  observed: ObservedState,
  ended: readonly EndedMember[],
): Promise<ClusterAnswers | undefined> {
  const node = memberToAsk(cluster, observed)
  const connection = node === undefined ? undefined : connections.get(node.name)
  if (node === undefined || connection?.kind !== 'connected') return undefined
  try {
    const ofEnded = ended.filter(({ guessed }) => guessed !== true).flatMap((member) => clientUrls(cluster, member))
    const others = [...urlsToAsk(cluster, observed), ...ofEnded]
    const listed = activeAlarms(observed)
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

/** A member that has served a read through the quorum knows all alarms, and its status has listed them. */
function listsAlarms(on: ReachedHost | undefined): boolean {
  return isHealthy(on) && on?.etcd?.hidesAlarms !== true
}

/** The last journal lines of each member that is not healthy, from which `diagnose` finds the cause. */
export async function readJournals(
  { cluster, connections, signal }: Pick<ObserveContext, 'cluster' | 'connections' | 'signal'>,
  observed: ObservedState,
): Promise<ReadonlyMap<NodeName, string>> {
  const unhealthy = reachedHosts(observed).filter(([, on]) => on.unit.loaded && !isHealthy(on))
  const ends = [...cluster.nodes.map(({ peer }) => peer), ...reachedHosts(observed).flatMap(([, on]) => on.addresses)]
  const addresses = new Set(ends.map(({ address }) => address))
  const read = unhealthy.map(async ([name, on]): Promise<[NodeName, string][]> => {
    const connection = connections.get(name)
    if (connection?.kind !== 'connected') return []
    const script = {
      text: lastLines,
      args: [cluster.service.name, logFileOf(cluster.nodes.find((node) => node.name === name))],
    }
    const options = { what: 'read the journal', signal, timeoutMs: 5000 }
    const result = await runScript(connection.host, script, options).catch(() => undefined)
    return [
      [name, withoutClients(lastStarts(result?.stdout ?? ''), { hosts: addresses, hasAnswered: isLeaderless(on) })],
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

const lastLines = shellFile(import.meta.url, './read-journal.sh')
