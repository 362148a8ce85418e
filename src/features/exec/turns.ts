import { setTimeout as sleep } from 'node:timers/promises'

import type { DesiredState, EtcdChange } from '#desired/state.ts'
import { endIntent, writeRecord, type Intent } from '#engine/intent.ts'
import { observeWith } from '#engine/observe.ts'
import { refuse } from '#engine/refuse.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { stateOfMember } from '#observe/member-state.ts'
import { hasQuorum, memberArguments } from '#observe/members.ts'
import { apartText } from '#observe/sides.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { replacement } from '#preflight/data/replacement.ts'
import { checkOneCluster } from '#preflight/members/sides.ts'
import { checkUnfinished, recordedOperation } from '#preflight/unfinished.ts'
import { confirmQuorumImpact, refuseLinksAhead } from '#session/confirm.ts'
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
import { hasTurn, hostsLeft, markProbe, phaseOf, removeMark, setMark } from './marks.ts'
import { awaitHost, reboot } from './reboot.ts'
import { recordedJob } from './recorded-job.ts'
import { runCommand } from './run-command.ts'

interface Rolling {
  hosts: LockedHosts
  intent: Intent
  options: ChangeOptions
  reconnect: Reconnect
}

/** Gives each host its turn. The loop of the engine cannot do this, as it ends when a host loses its lock. */
export async function takeTurns(run: Rolling): Promise<void> {
  const { hosts, intent, options } = run
  const { session } = hosts
  const job = recordedJob(intent.operation)
  const check = async () => {
    const observed = await observeSettled(run)
    const desired = await refuseUnfit(run, observed)
    const left = hostsLeft(job, observed)
    // While a member is stopped for its turn, only the links can be judged for the later turns.
    const names = areAllHealthy(session.cluster, observed) ? left : left.slice(0, 1)
    const linked = await confirmQuorumImpact(session, options, { names, why: 'exec --rolling' }, observed)
    await refuseLinksAhead(session, { names: left.slice(names.length), why: 'exec --rolling' }, observed)
    return { observed: linked, desired, node: session.cluster.nodes.find((node) => node.name === left[0]) }
  }
  await check()
  await writeRecord(intent, contextOf(session))
  for (;;) {
    const { observed, desired, node } = await check()
    if (node === undefined) return end(run, observed)
    await takeTurn(run, node, desired, observed)
  }
}

/** Ends the operation where it is, and starts the member that it has stopped. */
export async function cancelTurns(run: Rolling): Promise<void> {
  const { cluster, emit } = run.hosts.session
  const observed = await observeAll(run)
  const left = hostsLeft(recordedJob(run.intent.operation), observed)
  // The record goes first: if the member cannot start, the commands that repair it must not be refused.
  await end(run, observed)
  emit({
    type: 'note',
    message: `exec --rolling is cancelled; hosts that were not finished: ${left.join(', ') || 'none'}`,
  })
  const hasData = (name: string): boolean => stateOfMember(cluster, name, observed).kind !== 'without data'
  const begun = cluster.nodes.filter(({ name }) => hasTurn(observed, name) && hasData(name))
  for (const { name } of begun) run.hosts.session.changed.add(name)
  await run.hosts.apply(begun.map((node) => startChange(cluster, node, observed)))
  for (const { name: host } of cluster.nodes.filter(({ name }) => !hasData(name)))
    emit({
      type: 'warning',
      host,
      message: reached(observed, host)?.apart === undefined ? 'its data is missing' : apartText,
      next: [replacement(cluster, host, observed)],
    })
}

async function takeTurn(run: Rolling, node: Node, desired: DesiredState, observed: ObservedState): Promise<void> {
  const { hosts, options, reconnect } = run
  const { session } = hosts
  const { cluster } = session
  const { name } = node
  const record = run.intent.operation
  const job = recordedJob(record)
  const rebooting = { session, record, reconnect }
  const mark = (phase: Parameters<typeof setMark>[3]): EtcdChange => setMark(cluster, record, name, phase)
  const stop = stopInTurn.next(desired, observed).filter(({ host }) => host === name)
  const phase = phaseOf(observed, name)
  session.changed.add(name)
  try {
    if (phase === 'waits' || phase === 'must-run') {
      await hosts.apply([mark('must-run')])
      await hosts.apply(stop)
      if (job.words.length > 0) {
        await runCommand(session, options, node, job)
        await refuseOtherSide(run, name)
      }
      await hosts.apply([mark(afterCommand[job.reboot])])
    } else if (phase === 'must-reboot') await hosts.apply(stop)
    if (job.reboot !== 'never' && (await awaitHost(rebooting, node)) === 'must-reboot')
      await hosts.across(name, () => reboot(rebooting, node))
  } catch (error) {
    // The first error is the one to report. If this attempt fails too, its events show that.
    await afterFailure(run, node, observed).catch(() => {})
    throw error
  }
  await hosts.apply([startChange(cluster, node, observed), mark('done')])
  session.restarted.add(name)
}

const afterCommand = { always: 'must-reboot', 'if-needed': 'may-reboot', never: 'must-start' } as const

/**
 * Starts the member again, so that the cluster does not lack it until the user returns. If the command has succeeded on
 * no host, as after a typo, the operation record is not kept.
 */
async function afterFailure(run: Rolling, node: Node, before: ObservedState): Promise<void> {
  const { cluster, restarted } = run.hosts.session
  await refuseOtherSide(run, node.name)
  await run.hosts.apply([startChange(cluster, node, before)])
  restarted.add(node.name)
  const observed = await observeAll(run)
  const untouched = reachedHosts(observed).filter(([name]) => ['waits', 'must-run'].includes(phaseOf(observed, name)))
  if (untouched.length === cluster.nodes.length) await end(run, observed)
}

/** The user's command may have changed the data of the stopped member. */
async function refuseOtherSide(run: Rolling, name: NodeName): Promise<void> {
  const { session } = run.hosts
  refuse(
    session,
    checkOneCluster(session.cluster, await observeAll(run), (host) => host === name),
  )
}

/** The marks outlive the record: with a record and without marks, the command would run on all hosts again. */
async function end({ hosts, intent }: Rolling, observed: ObservedState): Promise<void> {
  await endIntent(intent, contextOf(hosts.session))
  await hosts.apply(reachedHosts(observed).map(([name]) => removeMark(hosts.session.cluster, name)))
}

/** `observeHosts` would give up too early on a host that is busy with its boot. */
async function observeAll({ hosts: { session }, intent }: Rolling): Promise<ObservedState> {
  const provider = await openProvider(session, { scope: presentFiles })
  const probes = (host: string) => [
    ...provider.probes(host, 'during changes'),
    markProbe(session.cluster, intent.operation),
  ]
  return observeWith(provider, { ...contextOf(session), probes })
}

/** Members that run get some time to become healthy, as after an election. */
async function observeSettled(run: Rolling): Promise<ObservedState> {
  const { cluster, signal } = run.hosts.session
  const untilMs = Date.now() + 20_000
  for (;;) {
    const observed = await observeAll(run)
    const alive = reachedHosts(observed).filter(([name, on]) => runs(on) || hasTurn(observed, name))
    if (checkAllHealthy(cluster, observed).length === 0 || alive.length < cluster.nodes.length || Date.now() > untilMs)
      return observed
    await sleep(1000, undefined, { signal })
  }
}

/** Makes the checks of `restart`, so that no member is stopped that could not start again. */
async function refuseUnfit({ hosts: { session }, intent }: Rolling, observed: ObservedState): Promise<DesiredState> {
  const own = [intent.operation, intent.operation.suspended].flatMap((each) => each ?? [])
  const recorded = await recordedOperation(session.state, observed)
  // Another controller may have begun a run with another command before this one had the locks.
  if (!own.some(({ since }) => since === recorded?.since))
    refuse(session, checkUnfinished(recorded, undefined, observed))
  const provider = await openProvider(session, { scope: presentFiles, operation: own.map(({ name }) => name) })
  refuse(session, provider.check(observed))
  const desired = await provider.prepare(observed, { purpose: 'apply' })
  if (desired === undefined) throw new Error('nothing was prepared')
  refuse(session, [...provider.checkDesired(desired, observed), ...checkAllHealthy(session.cluster, observed)])
  return desired
}

/** After a reboot, systemd has begun the start, and this only waits until the member has caught up. */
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
