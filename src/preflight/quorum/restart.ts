import { exitCode, type Headline } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Change } from '#engine/playbook.ts'
import { errorOn, refusal, type Problem } from '#engine/problem.ts'
import { mayTakeDown, type Verdict, type Voter } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { isHealthy, learners } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { linkAdvice } from '../link-advice.ts'
import { checkRejoin } from './rejoin.ts'

export type Stop = Pick<Change<ObservedState>, 'host' | 'what' | 'why' | 'takesDown'>

/** The one rule for every stop: refuses it if the quorum needs the member, or if the member could not join again. */
export function guard(cluster: Cluster, stop: Stop, observed: ObservedState): Problem | undefined {
  const refusal = guardWhileCorrupt(stop, observed) ?? guardLinks(cluster, stop, observed)
  if (refusal !== undefined) return refusal
  const verdict = verdictOn(cluster, stop, observed)
  return verdict.kind === 'refused' ? refusalFor(stop, verdict, observed) : undefined
}

/** The part of `guard` that concerns the links between the members. `--allow-downtime` overrides none of it. */
export function guardLinks(cluster: Cluster, stop: Stop, observed: ObservedState): Problem | undefined {
  const verdict = verdictOn(cluster, stop, observed)
  const isNeeded = verdict.kind === 'refused' && verdict.because === 'links-are-down' && !isOutOfSpace(observed)
  const cannotRejoin = checkRejoin(cluster, stop.takesDown ?? '', observed)
  return cannotRejoin ?? (isNeeded ? refusalFor(stop, verdict, observed) : undefined)
}

/** The part of `guard` that no repair of other members changes: a cluster of one or two has no voter to spare. */
export function guardSize(cluster: Cluster, stop: Stop, observed: ObservedState): Problem | undefined {
  const repaired = cluster.nodes.map(({ name }): Voter => ({ name, health: 'healthy' }))
  const verdict = mayTakeDown(stop.takesDown ?? '', repaired)
  return verdict.kind === 'refused' ? refusalFor(stop, verdict, observed) : undefined
}

function verdictOn(cluster: Cluster, { takesDown = '' }: Stop, observed: ObservedState): Verdict {
  return mayTakeDown(takesDown, linkedVoters(cluster, observed), learners(cluster, observed))
}

function refusalFor(stop: Stop, verdict: Extract<Verdict, { kind: 'refused' }>, observed: ObservedState): Problem {
  const losesQuorum = verdict.because === 'quorum-would-be-lost' || verdict.because === 'links-are-down'
  const because = losesQuorum && isOutOfSpace(observed) ? 'writes-have-stopped' : verdict.because
  const { code, message, next } = words[because](stop.takesDown ?? '')
  const isSilent = verdict.because === 'not-known' && reachedHosts(observed).every(([, on]) => !isHealthy(on))
  const problem = errorOn(stop.host, {
    code,
    message,
    tried: `${stop.what} (${stop.why})`,
    answered: verdict.arithmetic,
    next: isSilent ? allTogether() : next,
    exitCode: exitCode.refused,
  })
  return losesQuorum && because !== 'writes-have-stopped' ? problem : { ...problem, allowedBy: '--allow-downtime' }
}

function isOutOfSpace(observed: ObservedState): boolean {
  return activeAlarms(observed).some(({ kind }) => kind === 'NOSPACE')
}

/** While the members' data differs, each healthy member may have the right data. */
export function guardWhileCorrupt(
  { host, what, why, takesDown = '' }: Stop,
  observed: ObservedState,
): Problem | undefined {
  const alarms = activeAlarms(observed).filter(({ kind }) => kind === 'CORRUPT')
  if (!isHealthy(reached(observed, takesDown))) return undefined
  if (reachedHosts(observed).every(([, on]) => !isHealthy(on) || on.etcd?.hidesAlarms === true))
    return errorOn(host, {
      message: `no member has listed the alarms, and with the alarm CORRUPT ${takesDown} must not be stopped`,
      tried: 'etcdctl alarm list',
      next: `run the same command again; if this repeats, find the cause: ${suggest`status`}`,
      exitCode: exitCode.refused,
    })
  if (alarms.length === 0) return undefined
  const raisedBy = alarms.map(({ memberId }) => (memberId === '0' ? 'no particular member' : `member ${memberId}`))
  return errorOn(host, {
    code: 'alarm-corrupt',
    message: `etcd has the alarm CORRUPT: the data of the members differs, and ${takesDown} may be the member whose data is right`,
    tried: `${what} (${why})`,
    answered: `CORRUPT of ${raisedBy.join(', ')}`,
    next: `repair the cluster first: ${suggest`status`} lists the steps`,
    exitCode: exitCode.refused,
  })
}

/** The same for a stop of the whole cluster, which would restart every healthy member later. */
export function checkStopWhileCorrupt(observed: ObservedState): Problem[] {
  if (activeAlarms(observed).length === 0) return []
  const refusals = reachedHosts(observed).map(([host]) =>
    guardWhileCorrupt({ host, what: 'stop the whole cluster', why: 'stop was asked for', takesDown: host }, observed),
  )
  const error = refusals.find((refusal) => refusal !== undefined)?.error
  if (error === undefined) return []
  return refusal({
    code: 'alarm-corrupt',
    message:
      'etcd has the alarm CORRUPT: the data of the members differs, and any healthy member may have the right data',
    tried: 'read the alarms of the cluster',
    answered: error.answered ?? '',
    next: [...error.next, 'to stop the whole cluster anyway: --allow-downtime'],
  })
}

/**
 * Advises to restart all members together. If the CA has expired, for example, a single restarted member cannot rejoin.
 */
function allTogether(): string[] {
  return [
    `${suggest`status`} shows why no member answers`,
    `if only a restart helps, restart all members together: ${suggest`stop`}, then ${suggest`up`}`,
  ]
}

type Because = Extract<Verdict, { kind: 'refused' }>['because'] | 'writes-have-stopped'

const words: Record<Because, (name: string) => Headline & { next: string | string[] }> = {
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
    next: `repair the members that are down first: ${suggest`status`} lists them`,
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
