import { suggest } from '#base/suggest.ts'
import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { signCount, type DiagnosisFacts } from '../../facts.ts'
import type { HostRecord } from '../../recording.ts'
import { bursts, during, overlaps } from '../../spans.ts'
import { untilBack } from '../../symptoms/downtimes.ts'
import { warningLines } from '../../symptoms/warnings.ts'
import { clockText, logsCommand } from '../../wording.ts'

/** Finds members whose process or host has ended without an orderly stop. */
export const memberCrashed: Cause = {
  finding: 'member-crashed',
  explainedBy: ['out-of-memory', 'disk-full', 'file-limit'],
  find: (facts) => facts.hosts.flatMap((host) => [...exits(facts, host.name), ...resets(facts, host)]),
  next: (span) => [`read its last lines before that time: ${logsCommand(span)}`],
}

/** Finds the exits of etcd that no orderly stop precedes. The `name` of an exit event is its signal or status. */
function exits(facts: DiagnosisFacts, name: string): Suspect[] {
  const lifecycle = facts.withEarlier('stop', 'start', 'exit').filter(({ host }) => host === name)
  const sudden = facts.on(name, 'exit').filter((exit) => {
    const previous = lifecycle[lifecycle.indexOf(exit) - 1]
    // A stop explains only an exit within two minutes: if a long log was read in slices, a start in between may be
    // missing.
    return previous?.kind !== 'stop' || !overlaps(previous, exit, 120_000)
  })
  const fatal = facts.on(name, 'warning').filter(({ level }) => level === 'fatal')
  return bursts(sudden).map(({ items, ...span }) => {
    const reasons = during(fatal, span, 2000)
    const statuses = [...Map.groupBy(items, (exit) => exit.name)]
    // Report the last exit of a crash loop, because the first may have had another cause.
    const isLooping = items.length >= 3 && items.at(-1)?.name !== 'KILL'
    const reason = reasons.at(-1)?.error
    const once = items[0]?.name === 'KILL' ? 'was killed' : 'crashed'
    return {
      span: untilBack(facts, name, span),
      hosts: [name],
      certainty: 'certain',
      message: `etcd on ${name} ${isLooping ? 'crashed again and again' : once}${reason === undefined ? '' : `: ${reason}`}`,
      evidence: [
        ...statuses.map(
          ([status, same]) =>
            `its process ended ${countText(signCount(same), 'time')} without a stop, with the status ${status}`,
        ),
        ...warningLines(reasons),
      ],
      next: overlaps(span, facts.now) ? [`for its state, and the way to bring it back: ${suggest`status`}`] : [],
    }
  })
}

/**
 * Finds the times when the host has booted, or the kubelet has started a new container, without a stop of the member.
 */
function resets(facts: DiagnosisFacts, { name, completeFromMs }: HostRecord): Suspect[] {
  const lifecycle = facts.withEarlier('stop', 'ready', 'boot', 'respawn').filter(({ host }) => host === name)
  const missed = bursts(facts.about(name, 'peer-lost', 'leader-lost'))
  return facts.on(name, 'boot', 'respawn').flatMap((sign): Suspect[] => {
    // The member was stopped in order, or has not been ready since the last boot.
    if (['stop', 'boot'].includes(lifecycle[lifecycle.indexOf(sign) - 1]?.kind ?? '')) return []
    const missedByPeers = missed.find((each) => each.fromMs < sign.atMs && overlaps(each, sign, 30_000))
    const span = { fromMs: (missedByPeers ?? sign).fromMs, toMs: Math.max(missedByPeers?.toMs ?? 0, sign.atMs) }
    // If the journal is only in memory, a reboot loses the line of an orderly stop. In that case, only an election
    // shows that the member went down without one.
    const isSudden =
      missedByPeers !== undefined &&
      (completeFromMs <= missedByPeers.fromMs || facts.effects(missedByPeers).elections > 0)
    const isBoot = sign.kind === 'boot'
    if (isBoot && !isSudden) return []
    const evidence = [
      missedByPeers && `the others lost it at ${clockText(missedByPeers.fromMs)}`,
      `${isBoot ? 'it booted' : 'its container logged no stop, and a new one began'} at ${clockText(sign.atMs)}`,
    ]
    const message = isBoot ? `${name} went down without a shutdown` : `etcd on ${name} crashed or was killed`
    return [{ span, hosts: [name], certainty: 'likely', message, evidence }]
  })
}
