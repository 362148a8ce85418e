import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { hostsOf } from '../../facts.ts'
import { bursts, during } from '../../spans.ts'
import { clockText, listText } from '../../wording.ts'

export const memberDown: Cause = {
  finding: 'member-down',
  victimOf: ['member-crashed', 'out-of-memory', 'disk-full'],
  find: (facts) =>
    facts.hosts.flatMap(({ name, member, sample, gaps }): Suspect[] => {
      const missed = during(bursts(facts.about(name, 'peer-lost', 'leader-lost')), facts.now)[0]
      const isStopped = member === 'stopped' && sample?.etcd === undefined
      if (!isStopped && !(gaps.includes('host') && missed !== undefined)) return []
      const stop = facts.on(name, 'stop').at(-1)
      const evidence = [
        isStopped ? 'its service has no process' : 'its host does not answer by SSH',
        stop && `it was last stopped at ${clockText(stop.atMs)}`,
        missed && `${listText(hostsOf(missed.items))} cannot reach it`,
        facts.hosts.every((host) => host.member !== 'serves') && 'no member that was read has a leader',
      ]
      const span = { ...facts.now, fromMs: Math.min(missed?.fromMs ?? Infinity, facts.now.fromMs) }
      const message = isStopped ? `etcd on ${name} does not run` : `${name} is down, paused or cut off`
      return [{ span, hosts: [name], certainty: 'certain', message, evidence }]
    }),
  next: () => [`for its state, and the way to bring it back: ${suggest`status`}`],
}
