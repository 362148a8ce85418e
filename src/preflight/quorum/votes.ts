import { exitCode, type Headline } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { errorOn, type Problem } from '#engine/problem.ts'
import { mayTakeDown, type QuorumVerdict, type Voter } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { isHealthy, learners } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { linkAdvice } from '../link-advice.ts'
import type { PlannedStop } from './planned-stop.ts'

/**
 * Refuses to stop a member if the quorum needs it because the other members do not reach each other. The checks of this
 * file share one count of the votes, and each reports other reasons for a loss of quorum.
 */
export function checkLinksOfOthers(cluster: Cluster, stop: PlannedStop, observed: ObservedState): Problem | undefined {
  const loss = findLossOfQuorum(cluster, stop, observed)
  return loss?.because === 'links-are-down' ? loss.problem : undefined
}

/** Refuses if the quorum needs the member because other members are down. */
export function checkOthersHealthy(cluster: Cluster, stop: PlannedStop, observed: ObservedState): Problem | undefined {
  const loss = findLossOfQuorum(cluster, stop, observed)
  return loss?.because === 'quorum-would-be-lost' ? loss.problem : undefined
}

/**
 * Refuses a stop that may cost the quorum for a reason that the user can accept with `--allow-downtime`: the cluster
 * has only one or two voters, the member's health is unknown, or the alarm NOSPACE already blocks the writes.
 */
export function checkDowntime(cluster: Cluster, stop: PlannedStop, observed: ObservedState): Problem | undefined {
  const loss = findLossOfQuorum(cluster, stop, observed)
  return loss === undefined || isCausedByOthers(loss.because) ? undefined : loss.problem
}

/** Works like `checkDowntime`, but assumes that all members are healthy, so only the size of the cluster counts. */
export function checkClusterSize(cluster: Cluster, stop: PlannedStop, observed: ObservedState): Problem | undefined {
  const allHealthy = cluster.nodes.map(({ name }): Voter => ({ name, health: 'healthy' }))
  return toLossOfQuorum(mayTakeDown(stop.member, allHealthy), stop, observed)?.problem
}

type Because = Extract<QuorumVerdict, { kind: 'refused' }>['because'] | 'writes-have-stopped'

interface LossOfQuorum {
  because: Because
  problem: Problem
}

/** Counts the votes that remain after the stop. `linkedVoters` also knows which voters cannot reach each other. */
function findLossOfQuorum(cluster: Cluster, stop: PlannedStop, observed: ObservedState): LossOfQuorum | undefined {
  return toLossOfQuorum(
    mayTakeDown(stop.member, linkedVoters(cluster, observed), learners(cluster, observed)),
    stop,
    observed,
  )
}

function toLossOfQuorum(
  verdict: QuorumVerdict,
  { member, host, tried }: PlannedStop,
  observed: ObservedState,
): LossOfQuorum | undefined {
  if (verdict.kind !== 'refused') return undefined
  const isOutOfSpace = activeAlarms(observed).some(({ kind }) => kind === 'NOSPACE')
  // With the alarm NOSPACE, writes have stopped anyway, so the user may accept a loss of quorum that is otherwise
  // refused.
  const because = isCausedByOthers(verdict.because) && isOutOfSpace ? 'writes-have-stopped' : verdict.because
  const { code, message, next } = refusalTexts[because](member)
  const noMemberAnswers =
    because === 'not-known' && reachedHosts(observed).every(([, hostState]) => !isHealthy(hostState))
  const problem = errorOn(host, {
    code,
    message,
    tried,
    answered: verdict.arithmetic,
    next: noMemberAnswers ? restartAllAdvice() : next,
    exitCode: exitCode.refused,
  })
  return { because, problem }
}

function isCausedByOthers(because: Because): boolean {
  return because === 'quorum-would-be-lost' || because === 'links-are-down'
}

/** When no member answers, a restart of one may not help: if the CA has expired, for example, it cannot rejoin. */
function restartAllAdvice(): string[] {
  return [
    `${suggest`status`} shows why no member answers`,
    `if only a restart helps, restart all members together: ${suggest`stop`}, then ${suggest`up`}`,
  ]
}

const refusalTexts: Record<Because, (name: string) => Headline & { next: string | string[] }> = {
  // Offer --allow-downtime, because waiting for the missing members would block writes for longer than the repair
  // takes.
  'writes-have-stopped': (name) => ({
    code: 'downtime-needed',
    message: `${name} is needed for quorum: the alarm NOSPACE already stops the writes, and reads would stop too until it is healthy again`,
    next: [
      'allow the interruption with --allow-downtime',
      `or repair the members that are down first: ${suggest`status`} lists them`,
    ],
  }),
  'none-to-spare': (name) => ({
    code: 'downtime-needed',
    message: `${name} is needed for quorum: writes would stop until it is healthy again`,
    next: 'allow the interruption with --allow-downtime',
  }),
  'quorum-would-be-lost': (name) => ({
    code: 'quorum-at-risk',
    message: `stopping ${name} would lose quorum`,
    next: `bring back the members that are down or held first: ${suggest`status`} shows how`,
  }),
  'links-are-down': (name) => ({
    code: 'quorum-at-risk',
    message: `stopping ${name} would lose quorum, as the other members do not reach each other`,
    next: linkAdvice(),
  }),
  'not-known': (name) => ({
    code: 'health-unknown',
    message: `the health of ${name} is unknown: stopping it may lose quorum`,
    next: [`${suggest`status`} shows what is wrong with it`, 'or take the risk with --allow-downtime'].join('; '),
  }),
}
