import { DeployError, exitCode, refusedError, usageError, withFacts, type ExitCode } from '#base/errors.ts'
import { administratorAtHost } from '#base/own-user.ts'
import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse, refuseUnlessAllowed } from '#engine/refuse.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { checkForeignTraces } from '#observe/foreign/traces.ts'
import { holdsIn, maxReasonLength, type Hold } from '#observe/holds.ts'
import { identityProblems, targetProblems } from '#observe/identity.ts'
import { hasQuorum } from '#observe/members.ts'
import { failedLinks } from '#observe/network/failed-links.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { withAllPartitions } from '#observe/partitions.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { vacantHostProblem, vacantHosts } from '#observe/vacant-hosts.ts'
import { checkLostFiles } from '#preflight/data/lost-files.ts'
import { linkAdvice } from '#preflight/link-advice.ts'
import { memberText, unlistedAdvice, unlistedMembers, type UnlistedMember } from '#preflight/members/unlisted.ts'
import { checkRejoin } from '#preflight/quorum/rejoin.ts'
import { refusalsOfFullStop } from '#preflight/quorum/stop-checks.ts'
import { confirmedOr, notConfirmed } from '#session/confirm.ts'
import { unreachableNames } from '#session/connect.ts'
import { changingHolds } from '#session/holds.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { applyStages } from '#session/stages/apply.ts'
import { hostsProvider, otherOperation, unreachableHosts, type HostsProvider } from '#session/stages/hosts-provider.ts'
import { warnOfDependents } from '#session/warn-of-dependents.ts'
import { arithmeticOfAll, arithmeticWithout, runs } from '#steps/stop.ts'

/**
 * Stops all members, or those of `--on`. Asks first if the cluster would stop serving, unless `--allow-downtime` is
 * set. With `--hold`, they stay stopped until `start --on` names them.
 */
export function stop(options: ChangeOptions & { hold?: string }): Promise<ExitCode> {
  return withSession({ command: 'stop' }, options, async (session) => {
    const { cluster, on, emit, connections } = session
    const hold = options.hold === undefined ? undefined : newHold(options.hold, on)
    const targets = on ?? new Set(cluster.nodes.map(({ name }) => name))
    const observed = await observeAfterElection(session)
    // Members that etcd has and the inventory lacks. This command cannot stop them.
    const unlisted = unlistedMembers(cluster, observed)
    const stopsAllMembers = targets.size === cluster.nodes.length && unlisted.length === 0
    warnOfDependents(session, [...targets], observed)
    if (options.allowDowntime !== true) {
      // Test which members reach each other, as only those can form a quorum.
      const withLinks = await withPeerPorts(session, observed)
      if (await confirmCannotRejoin(session, targets, withLinks)) options.allowDowntime = true
      if (stopsAllMembers) await confirmFullStop(session, withLinks)
      else await confirmPartialStop(session, targets, { observed: withLinks, unlisted })
    }
    const { default: playbook } = await import('../../../playbooks/stop.ts')
    const provider = stopProvider(cluster, targets, await session.state.record.read())
    // The run notes each member that it takes down in `restarted`. Give it a separate set, so that the summary does not
    // report these members as restarted.
    const stopping = { ...session, on: targets, restarted: new Set<string>(), wantsLeaderBack: undefined }
    const { stages } = playbook({ whole: stopsAllMembers, hold })
    const run = () => applyStages(stopping, { stages, provider }, options)
    const { observed: after } = await (hold === undefined ? run() : changingHolds(session, run))
    const holds = holdsIn(cluster, after)
    if (on === undefined) for (const member of unlisted) warnStillRunning(session, observed, member)
    const unreachableTargets = unreachableNames(connections).filter((name) => targets.has(name) && !holds.has(name))
    const stopped = [...targets].filter((name) => !unreachableTargets.includes(name) && !holds.has(name)).join(', ')
    const held = [...targets].filter((name) => holds.has(name))
    const until = `stopped until ${suggest`start`}, ${suggest`up`} or the next boot`
    if (stopped !== '')
      emit({ type: 'note', message: `${stopped}: ${session.changed.size === 0 ? 'already stopped' : until}` })
    if (held.length > 0)
      emit({ type: 'note', message: `${held.join(', ')}: held until ${suggest`start --on ${held.join(',')}`}` })
    if (unreachableTargets.length === 0) return exitCode.done
    throw new DeployError({
      message: `could not reach ${unreachableTargets.join(', ')}: members may still run there${hold ? ', and are not held' : ''}`,
      next: `once they answer, run ${hold ? 'the same command' : suggest`stop`} again`,
    })
  })
}

function newHold(typedReason: string, on: Session['on']): Hold {
  if (on === undefined)
    throw usageError('--hold needs --on', `name the members to hold: ${suggest`stop --on NODES --hold REASON`}`)
  const reason = typedReason.trim()
  // A reason that looks like an option means that the user has forgotten it, as in `--hold --yes`.
  if (reason === '' || reason.startsWith('-') || reason.length > maxReasonLength || /[\p{C}\p{Zl}\p{Zp}]/u.test(reason))
    throw usageError(
      `--hold needs a reason: one line of at most ${maxReasonLength} visible characters, without a leading dash`,
      `for example: ${suggest`stop --on ${[...on].join(',')} --hold ${'new disk, back on Monday'}`}`,
    )
  return { by: administratorAtHost(), since: new Date().toISOString().replace(/\.\d+/, ''), reason }
}

/** Checks the quorum for all members together. Otherwise the first one would be stopped and the second one refused. */
async function confirmPartialStop(
  session: Session,
  targets: ReadonlySet<string>,
  { observed, unlisted }: { observed: ObservedState; unlisted: readonly UnlistedMember[] },
): Promise<void> {
  const { cluster, ask, on } = session
  refuse(session, checkTargets(cluster, observed, targets), 'nothing was stopped')
  const names = [...targets].join(', ')
  // The count of votes as text, or undefined if the quorum survives the stop. If there is no quorum now, also count
  // hosts that form a cluster of their own: members that were restored by hand may be the only ones that serve.
  const quorumLossText = arithmeticWithout(
    cluster,
    hasQuorum(cluster, observed) ? observed : withAllPartitions(observed),
    targets,
  )
  const unlistedText = unlisted.length === 0 ? '' : `the inventory lacks ${unlisted.map(memberText).join(', ')}`
  const unlistedSteps = unlisted.flatMap((member) => unlistedAdvice(cluster, observed, member))
  if (quorumLossText !== undefined)
    await confirmedOr(
      ask,
      { question: `${[unlistedText, quorumLossText].filter(Boolean).join('; ')}. Continue?`, flag: '--allow-downtime' },
      refusedError({
        code: 'quorum-at-risk',
        message: `the cluster would lose its quorum without ${names}${unlistedText && `: ${unlistedText}`}`,
        tried: 'count the remaining voters',
        answered: quorumLossText,
        next: [
          ...unlistedSteps,
          failedLinks(cluster, observed).length > 0 ? linkAdvice() : 'stop fewer members at a time',
          'or accept the downtime with --allow-downtime',
        ],
      }),
    )
  else if (on === undefined && unlisted.length > 0)
    await confirmedOr(
      ask,
      { question: `${unlistedText}: stop only ${names}?`, flag: '--yes' },
      refusedError({
        message: `stop would not stop the whole cluster: ${unlistedText}`,
        tried: "compare etcd's member list with the inventory",
        next: [...unlistedSteps, `or stop only ${names}: --yes`],
      }),
    )
}

/** Asks before the first stop if one of the members could not join again. Returns true if the user has accepted that. */
async function confirmCannotRejoin(
  { cluster, ask }: Session,
  targets: ReadonlySet<NodeName>,
  observed: ObservedState,
): Promise<boolean> {
  const [stranded] = [...targets].flatMap((name) => checkRejoin(cluster, name, observed) ?? [])
  if (stranded !== undefined) await refuseUnlessAllowed(ask, { ...stranded, allowedBy: '--allow-downtime' })
  return stranded !== undefined
}

/** Returns the reasons why the quorum of the remaining members cannot be computed. */
function checkTargets(cluster: Cluster, observed: ObservedState, targets: ReadonlySet<string>): Problem[] {
  const addressProblems = targetProblems(cluster, observed, targets)
  if (addressProblems.length > 0 || arithmeticWithout(cluster, observed, targets) === undefined) return addressProblems
  // The quorum seems lost. That may only be because the inventory confuses members, whose health is then unknown.
  return identityProblems(cluster, observed)
}

function warnStillRunning({ cluster, emit }: Session, observed: ObservedState, member: UnlistedMember): void {
  emit({
    type: 'warning',
    message: `${memberText(member)} is a member but not in the inventory, so it was not stopped`,
    next: unlistedAdvice(cluster, observed, member),
  })
}

/** Asks before it stops the whole cluster, unless all members are already stopped. */
async function confirmFullStop({ cluster, ask }: Session, observed: ObservedState): Promise<void> {
  const running = reachedHosts(observed).flatMap(([host, hostState]) => (runs(hostState) ? host : []))
  if (running.length === 0) return
  const refusals = refusalsOfFullStop(cluster, running, observed)
  for (const { error } of refusals) {
    const refusal = withFacts(error, { next: [...error.next, 'to stop the whole cluster anyway: --allow-downtime'] })
    await confirmedOr(ask, { question: `${error.message}. Stop all members?`, flag: '--allow-downtime' }, refusal)
  }
  // The user has already agreed to the stop in the questions above.
  if (refusals.length > 0) return
  const question = `stop stops the whole cluster ${cluster.name} (${arithmeticOfAll(cluster, observed)}). Clients cannot read or write until ${suggest`start`}. No data is deleted. Continue?`
  if (await ask.confirm(question, '--yes')) return
  throw notConfirmed()
}

/**
 * Supplies the checks for stopping `targets`. Unlike those of other commands, they need no certificates, binaries or
 * free disk space. `recorded` is the controller's record of an unfinished operation.
 */
export function stopProvider(
  cluster: Cluster,
  targets: ReadonlySet<NodeName>,
  recorded: OperationRecord | undefined,
): HostsProvider {
  const hosts = hostsProvider(cluster, recorded)
  const stopOthers = (name: NodeName): string => {
    const others = cluster.nodes.map((node) => node.name).filter((other) => other !== name)
    return `or stop only the others: ${suggest`stop --on ${others.join(',')}`}`
  }
  return {
    ...hosts,
    check(observed) {
      const reached = reachedHosts(observed)
      const unreachable = unreachableHosts(cluster, observed)
      const reachedTargets = reached.filter(([host]) => targets.has(host))
      // Hosts that have neither the process nor the data of their member, which etcd lists at another address.
      const vacant = vacantHosts(cluster, observed).filter(({ node }) => targets.has(node.name))
      return [
        ...otherOperation(recorded, observed),
        // Only warns of unreachable hosts, so that the other members can be stopped.
        ...unreachable.map((problem) => (reached.length === 0 ? problem : { ...problem, warning: true as const })),
        ...reachedTargets.flatMap(([host, hostState]) => checkForeignTraces(cluster, host, hostState)),
        // With a wrong address, SSH may reach the host of another member.
        ...targetProblems(cluster, observed, targets),
        ...vacant.map((host) => vacantHostProblem(cluster, host, stopOthers(host.node.name))),
        ...checkLostFiles(cluster, observed, targets),
      ]
    },
    /** Lets `--allow-downtime` override every refusal of the quorum check. */
    guard(change, desired, observed) {
      const refusal = hosts.guard(change, desired, observed)
      return refusal && { ...refusal, allowedBy: '--allow-downtime' }
    },
  }
}
