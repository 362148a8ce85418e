import { suggest } from '#base/suggest.ts'
import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { countOf, type Facts } from '../../facts.ts'
import { bursts, overlaps } from '../../spans.ts'
import { clockText } from '../../wording.ts'

export const memberCrashed: Cause = {
  finding: 'member-crashed',
  victimOf: ['out-of-memory', 'disk-full'],
  find: (facts) => facts.hosts.flatMap(({ name }) => [...exits(facts, name), ...resets(facts, name)]),
  next: () => [`read its last lines before that time: ${suggest`logs --since TIME`}`],
}

function exits(facts: Facts, name: string): Suspect[] {
  const life = facts.withEarlier('stop', 'start', 'exit').filter(({ host }) => host === name)
  const sudden = life.filter(
    ({ kind, atMs }, at) => kind === 'exit' && life[at - 1]?.kind !== 'stop' && atMs >= facts.recording.sinceMs,
  )
  return bursts(sudden).map(({ fromMs, toMs, items }) => ({
    // The election follows.
    span: { fromMs, toMs: toMs + 5000 },
    hosts: [name],
    certainty: 'certain',
    message: `etcd on ${name} ${items[0]?.name === 'KILL' ? 'was killed' : 'crashed'}`,
    evidence: [
      `its process ended ${countText(countOf(items), 'time')} without a stop, with the status ${items[0]?.name}`,
    ],
  }))
}

/** The others have lost the member, and its host has booted without stopping it first. */
function resets(facts: Facts, name: string): Suspect[] {
  const life = facts.withEarlier('stop', 'start', 'boot').filter(({ host }) => host === name)
  const missed = bursts(facts.about(name, 'peer-lost', 'leader-lost'))
  const { completeFromMs = 0 } = facts.hosts.find((host) => host.name === name) ?? {}
  return life.flatMap((boot, at): Suspect[] => {
    const span = missed.find((each) => each.fromMs < boot.atMs && overlaps(each, boot, 30_000))
    if (boot.kind !== 'boot' || ['stop', 'boot'].includes(life[at - 1]?.kind ?? '') || span === undefined) return []
    // A journal that is only in memory has lost the stop. Then only an election shows that there was none.
    if (completeFromMs > span.fromMs && facts.effects(span).elections === 0) return []
    const evidence = [`the others lost it at ${clockText(span.fromMs)}, and it booted at ${clockText(boot.atMs)}`]
    return [{ span, hosts: [name], certainty: 'likely', message: `${name} went down without a shutdown`, evidence }]
  })
}
