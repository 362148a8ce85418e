import { setTimeout as sleep } from 'node:timers/promises'

import type { DesiredState, EtcdChange } from '#desired/state.ts'
import { endRecord, writeRecord, type LocatedRecord } from '#engine/located-record.ts'
import { observeWith } from '#engine/observe.ts'
import { refuse } from '#engine/refuse.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { holdsIn } from '#observe/holds.ts'
import { stateOfMember } from '#observe/member-state.ts'
import { hasQuorum, memberArguments } from '#observe/members.ts'
import { apartText } from '#observe/partitions.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { lostDataRepairText } from '#preflight/data/replacement.ts'
import { checkOneCluster } from '#preflight/members/one-cluster.ts'
import { checkUnfinished, recordedOperation } from '#preflight/unfinished.ts'
import { confirmStops, refuseLinksAhead } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { contextOf, type Reconnect } from '#session/session.ts'
import { openProvider } from '#session/stages/etcd-provider.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { hostChange } from '#steps/host-change.ts'
import { startMember } from '#steps/scripts/start-and-restart.ts'
import { memberFailure, memberState } from '#steps/scripts/startup-failure.ts'
import { runs, stopInTurn } from '#steps/stop.ts'
import { checkAllHealthy } from './all-healthy.ts'
import type { LockedHosts } from './locked-hosts.ts'
import { isInItsTurn, remainingHosts, markProbe, phaseOf, removeMark, setMark } from './marks.ts'
import { awaitHost, reboot } from './reboot.ts'
import { recordedJob } from './recorded-job.ts'
import { runCommand } from './run-command.ts'

interface Rolling {
  hosts: LockedHosts
  locatedRecord: LocatedRecord
  options: ChangeOptions
  reconnect: Reconnect
}

/**
 * Runs the job of `exec --rolling` on one host after the other. In its turn, a host's member is stopped, the user's
 * command runs, the host may reboot, and the member starts again.
 *
 * An interrupted run can be resumed: the operation record (`locatedRecord`) stores the job, and each host stores its
 * phase in a file, its mark. Other commands leave such a loop to the engine, but the engine gives up when it loses a
 * host's lock, as it does at each reboot.
 */
export async function takeTurns(run: Rolling): Promise<void> {
  const { hosts, locatedRecord, options } = run
  const { session } = hosts
  const job = recordedJob(locatedRecord.operation)
  const checkNextTurn = async () => {
    const observed = await observeSettled(run)
    const desired = await checkRestartable(run, observed)
    const remaining = remainingHosts(job, observed)
    // Check that the cluster keeps its quorum during each remaining turn. If a member is already stopped for its turn,
    // that is possible only for this turn. For the later ones, only the connections between the peers are checked.
    const names = areAllHealthy(session.cluster, observed) ? remaining : remaining.slice(0, 1)
    const withPeerLinks = await confirmStops(session, options, { names, why: 'exec --rolling' }, observed)
    await refuseLinksAhead(session, { names: remaining.slice(names.length), why: 'exec --rolling' }, observed)
    return { observed: withPeerLinks, desired, node: session.cluster.nodes.find((node) => node.name === remaining[0]) }
  }
  // Check once before the operation record is written, so that a refusal leaves nothing unfinished.
  await checkNextTurn()
  await writeRecord(locatedRecord, contextOf(session))
  for (;;) {
    const { observed, desired, node } = await checkNextTurn()
    if (node === undefined) return endOperation(run, observed)
    await takeTurn(run, node, desired, observed)
  }
}

/** Cancels the operation, and starts the member that it has stopped. */
export async function cancelTurns(run: Rolling): Promise<void> {
  const { cluster, emit } = run.hosts.session
  const observed = await observeAll(run)
  const remaining = remainingHosts(recordedJob(run.locatedRecord.operation), observed)
  // Remove the operation record first: if the member cannot start, the record would block the commands that repair it.
  await endOperation(run, observed)
  emit({
    type: 'note',
    message: `exec --rolling is cancelled; hosts that were not finished: ${remaining.join(', ') || 'none'}`,
  })
  const hasData = (name: string): boolean => stateOfMember(cluster, name, observed).kind !== 'without data'
  const inTurn = cluster.nodes.filter(({ name }) => isInItsTurn(observed, name) && hasData(name))
  for (const { name } of inTurn) run.hosts.session.changed.add(name)
  await run.hosts.apply(inTurn.map((node) => startChange(cluster, node, observed)))
  for (const { name: host } of cluster.nodes.filter(({ name }) => !hasData(name)))
    emit({
      type: 'warning',
      host,
      // `apart` is set if the host's member belongs to another cluster than the others.
      message: reached(observed, host)?.apart === undefined ? 'its data is missing' : apartText,
      next: [lostDataRepairText(cluster, host, observed)],
    })
}

async function takeTurn(run: Rolling, node: Node, desired: DesiredState, observed: ObservedState): Promise<void> {
  const { hosts, options, reconnect } = run
  const { session } = hosts
  const { cluster } = session
  const { name } = node
  const record = run.locatedRecord.operation
  const job = recordedJob(record)
  const rebootContext = { session, record, reconnect }
  const mark = (phase: Parameters<typeof setMark>[3]): EtcdChange => setMark(cluster, record, name, phase)
  const stopChanges = stopInTurn.next(desired, observed).filter(({ host }) => host === name)
  const phase = phaseOf(observed, name)
  session.changed.add(name)
  try {
    // Continue at the phase in the host's mark. `waits` means that its turn has not begun.
    if (phase === 'waits' || phase === 'must-run') {
      await hosts.apply([mark('must-run')])
      await hosts.apply(stopChanges)
      // `words` is the user's command. It is empty if the job only reboots.
      if (job.words.length > 0) {
        await runCommand(session, options, node, job)
        await refuseOtherCluster(run, name)
      }
      await hosts.apply([mark(phaseAfterCommand[job.reboot])])
    } else if (phase === 'must-reboot') await hosts.apply(stopChanges)
    // Read the phase again: with `--reboot=if-needed`, the host itself has decided whether it must reboot.
    if (job.reboot !== 'never' && (await awaitHost(rebootContext, node)) === 'must-reboot')
      await hosts.across(name, () => reboot(rebootContext, node))
  } catch (error) {
    // Report the original error. If the restart in `afterFailure` fails too, the progress output shows that.
    await afterFailure(run, node, observed).catch(() => {})
    throw error
  }
  await hosts.apply([startChange(cluster, node, observed), mark('done')])
  session.restarted.add(name)
}

const phaseAfterCommand = { always: 'must-reboot', 'if-needed': 'may-reboot', never: 'must-start' } as const

/**
 * Starts the member again after a failure, so that it is not down until the user returns. If the command has succeeded
 * on no host, as after a typo, also removes the operation record.
 */
async function afterFailure(run: Rolling, node: Node, before: ObservedState): Promise<void> {
  const { cluster, restarted } = run.hosts.session
  await refuseOtherCluster(run, node.name)
  await run.hosts.apply([startChange(cluster, node, before)])
  restarted.add(node.name)
  const observed = await observeAll(run)
  const untouched = reachedHosts(observed).filter(([name]) => ['waits', 'must-run'].includes(phaseOf(observed, name)))
  if (untouched.length === cluster.nodes.length - holdsIn(cluster, observed).size) await endOperation(run, observed)
}

/** Refuses if the member's data now belongs to another cluster, as the user's command may have changed that data. */
async function refuseOtherCluster(run: Rolling, name: NodeName): Promise<void> {
  const { session } = run.hosts
  refuse(
    session,
    checkOneCluster(session.cluster, await observeAll(run), (host) => host === name),
  )
}

/**
 * Removes the operation record, and then the marks. In the other order, an interruption could leave a record without
 * marks, and the command would run on all hosts again.
 */
async function endOperation({ hosts, locatedRecord }: Rolling, observed: ObservedState): Promise<void> {
  await endRecord(locatedRecord, contextOf(hosts.session))
  await hosts.apply(reachedHosts(observed).map(([name]) => removeMark(hosts.session.cluster, name)))
}

/** Observes the hosts with their marks. `observeHosts` would give up too early on a host that is still booting. */
async function observeAll({ hosts: { session }, locatedRecord }: Rolling): Promise<ObservedState> {
  const provider = await openProvider(session, { scope: presentFiles })
  const probes = (host: string) => [
    ...provider.probes(host, 'during changes'),
    markProbe(session.cluster, locatedRecord.operation),
  ]
  return observeWith(provider, { ...contextOf(session), probes })
}

const settleMs = 20_000

/** Observes the hosts, and gives running members some time to become healthy, as after an election. */
async function observeSettled(run: Rolling): Promise<ObservedState> {
  const { cluster, signal } = run.hosts.session
  const untilMs = Date.now() + settleMs
  for (;;) {
    const observed = await observeAll(run)
    // Waiting is useless if a member is stopped for another reason than its turn.
    const expectedBack = reachedHosts(observed).filter(
      ([name, hostState]) => runs(hostState) || isInItsTurn(observed, name),
    )
    if (
      checkAllHealthy(cluster, observed).length === 0 ||
      expectedBack.length < cluster.nodes.length - holdsIn(cluster, observed).size ||
      Date.now() > untilMs
    )
      return observed
    await sleep(1000, undefined, { signal })
  }
}

/** Runs the checks of `restart`, so that no member is stopped that could not start again. */
async function checkRestartable(
  { hosts: { session }, locatedRecord }: Rolling,
  observed: ObservedState,
): Promise<DesiredState> {
  const ownRecords = [locatedRecord.operation, locatedRecord.operation.suspended].flatMap((each) => each ?? [])
  const recorded = await recordedOperation(session.state, observed)
  // Refuse if another administrator has begun a different operation before this run had the locks. Records are compared
  // by their start time (`since`). This run's own include that of an operation that it has suspended.
  if (!ownRecords.some(({ since }) => since === recorded?.since))
    refuse(session, checkUnfinished(recorded, undefined, observed))
  const provider = await openProvider(session, { scope: presentFiles, operation: ownRecords.map(({ name }) => name) })
  refuse(session, provider.check(observed))
  const desired = await provider.prepare(observed, { purpose: 'apply' })
  if (desired === undefined) throw new Error('nothing was prepared')
  refuse(session, [...provider.checkDesired(desired, observed), ...checkAllHealthy(session.cluster, observed)])
  return desired
}

/** Starts the member. After a reboot, systemd has already started it, and this only waits until it has caught up. */
function startChange(cluster: Cluster, node: Node, observed: ObservedState): EtcdChange {
  const what = 'start the member'
  return hostChange(node.name, {
    what,
    why: 'it was stopped for its turn',
    script: { text: startMember, args: memberArguments(cluster, node) },
    timeoutMs: 2 * node.timeouts.startMs + 60_000,
    stateOf: memberState,
    explain: memberFailure(cluster, node, what, hasQuorum(cluster, observed)),
    after: () => ({}),
  })
}
