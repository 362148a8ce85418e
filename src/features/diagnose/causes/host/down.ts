import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { hostsOfSigns, type DiagnosisFacts } from '../../facts.ts'
import { bursts, during } from '../../spans.ts'
import { isRemoval } from '../../symptoms/downtimes.ts'
import { clockText, listText } from '../../wording.ts'

/** Finds members that are down now: their process is missing, or neither SSH nor their peers reach their host. */
export const memberDown: Cause = {
  finding: 'member-down',
  explainedBy: ['member-crashed', 'out-of-memory', 'disk-full', 'file-limit'],
  find: (facts) => [
    ...unlistedVoters(facts),
    ...facts.hosts.flatMap(({ name, member, sample, gaps }): Suspect[] => {
      const peerComplaints = during(bursts(facts.about(name, 'peer-lost', 'leader-lost')), facts.now)[0]
      const isStopped = member === 'stopped' && sample?.etcd === undefined
      if (!isStopped && !(gaps.includes('host') && peerComplaints !== undefined)) return []
      const stop = facts.on(name, 'stop').at(-1)
      const readyMs = facts.on(name, 'ready').at(-1)?.atMs ?? 0
      const isRemoved = facts.on(name, 'warning').some((sign) => isRemoval(sign) && sign.atMs > readyMs)
      const evidence = [
        isStopped ? 'its service has no process' : 'its host does not answer by SSH',
        stop && `it was last stopped at ${clockText(stop.atMs)}`,
        peerComplaints && `${listText(hostsOfSigns(peerComplaints.items))} cannot reach it`,
        facts.hosts.every((host) => host.member !== 'serves') && 'no member that was read has a leader',
      ]
      const span = { ...facts.now, fromMs: Math.min(peerComplaints?.fromMs ?? Infinity, facts.now.fromMs) }
      const why = isRemoved ? ', because it was removed from the cluster' : ''
      const message = isStopped ? `etcd on ${name} does not run${why}` : `${name} is down, paused or cut off`
      return [{ span, hosts: [name], certainty: 'certain', message, evidence }]
    }),
  ],
  next: () => [`for its state, and the way to bring it back: ${suggest`status`}`],
}

/**
 * Finds voters that are down and not in the inventory. A member that was added by hand and never started counts for the
 * quorum too.
 */
function unlistedVoters(facts: DiagnosisFacts): Suspect[] {
  const { unstarted } = facts.recording
  if (unstarted !== undefined) {
    const message = `etcd counts a voter that was added, but has never started: ${unstarted.join(', ')}`
    const evidence = ['it has no name in the member list, and no member has a leader']
    return [{ span: facts.now, hosts: [], certainty: 'certain', message, evidence }]
  }
  const ids = facts.recording.voters?.filter((voter) => facts.hosts.every(({ name }) => name !== voter)) ?? []
  const complaints = facts.signs('peer-lost').filter(({ peer }) => peer === undefined)
  return during(bursts(ids.length > 0 ? complaints : []), facts.now).map((span) => ({
    span,
    hosts: [],
    certainty: 'likely',
    message: `a voter that is not in the inventory is down: ${ids.join(' or ')}`,
    evidence: [`${listText(hostsOfSigns(span.items))} cannot reach it`],
  }))
}
