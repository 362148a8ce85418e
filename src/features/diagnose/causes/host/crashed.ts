import { suggest } from '#base/suggest.ts'
import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { countOf, type Facts } from '../../facts.ts'
import type { HostRecord } from '../../recording.ts'
import { bursts, during, overlaps } from '../../spans.ts'
import { untilBack } from '../../symptoms/downtimes.ts'
import { warningLines } from '../../symptoms/warnings.ts'
import { clockText, logsCommand } from '../../wording.ts'

export const memberCrashed: Cause = {
  finding: 'member-crashed',
  victimOf: ['out-of-memory', 'disk-full', 'file-limit'],
  find: (facts) => facts.hosts.flatMap((host) => [...exits(facts, host.name), ...resets(facts, host)]),
  next: (span) => [`read its last lines before that time: ${logsCommand(span)}`],
}

function exits(facts: Facts, name: string): Suspect[] {
  const life = facts.withEarlier('stop', 'start', 'exit').filter(({ host }) => host === name)
  const sudden = facts.on(name, 'exit').filter((exit) => {
    const previous = life[life.indexOf(exit) - 1]
    // A sampled log may lack the start after an earlier stop.
    return previous?.kind !== 'stop' || !overlaps(previous, exit, 120_000)
  })
  const fatal = facts.on(name, 'warning').filter(({ level }) => level === 'fatal')
  return bursts(sudden).map(({ items, ...span }) => {
    const reasons = during(fatal, span, 2000)
    const statuses = [...Map.groupBy(items, (exit) => exit.name)]
    // The first end may have had another cause than those that follow.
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
            `its process ended ${countText(countOf(same), 'time')} without a stop, with the status ${status}`,
        ),
        ...warningLines(reasons),
      ],
      next: overlaps(span, facts.now) ? [`for its state, and the way to bring it back: ${suggest`status`}`] : [],
    }
  })
}

/** The host has booted, or the kubelet has started a new container, without stopping the member first. */
function resets(facts: Facts, { name, completeFromMs }: HostRecord): Suspect[] {
  const life = facts.withEarlier('stop', 'ready', 'boot', 'respawn').filter(({ host }) => host === name)
  const missed = bursts(facts.about(name, 'peer-lost', 'leader-lost'))
  return facts.on(name, 'boot', 'respawn').flatMap((sign): Suspect[] => {
    if (['stop', 'boot'].includes(life[life.indexOf(sign) - 1]?.kind ?? '')) return []
    const lost = missed.find((each) => each.fromMs < sign.atMs && overlaps(each, sign, 30_000))
    const span = { fromMs: (lost ?? sign).fromMs, toMs: Math.max(lost?.toMs ?? 0, sign.atMs) }
    // A journal that is only in memory has lost the stop. Then only an election shows that there was none.
    const isSudden = lost !== undefined && (completeFromMs <= lost.fromMs || facts.effects(lost).elections > 0)
    const isBoot = sign.kind === 'boot'
    if (isBoot && !isSudden) return []
    const evidence = [
      lost && `the others lost it at ${clockText(lost.fromMs)}`,
      `${isBoot ? 'it booted' : 'its container logged no stop, and a new one began'} at ${clockText(sign.atMs)}`,
    ]
    const message = isBoot ? `${name} went down without a shutdown` : `etcd on ${name} crashed or was killed`
    return [{ span, hosts: [name], certainty: 'likely', message, evidence }]
  })
}
