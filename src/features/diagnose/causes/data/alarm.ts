import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import type { DiagnosisFacts } from '../../facts.ts'
import { diskSpaceText } from '../../signs/space.ts'
import { bursts } from '../../spans.ts'
import { listText } from '../../wording.ts'

/**
 * Finds the times in which etcd had the alarm NOSPACE or CORRUPT. An alarm explains no slow request (`isLatent`), but
 * makes clients fail (`isGrave`).
 */
export const alarm: Cause = {
  finding: 'alarm',
  isLatent: true,
  isGrave: true,
  find(facts) {
    const { isOutOfSpace, corrupt } = facts.recording
    const figures = facts.newest?.after?.figures
    return [
      ...periods(facts, 'NOSPACE', isOutOfSpace).map((suspect): Suspect => ({
        ...suspect,
        evidence: ['a database reached its quota', figures && `now, ${diskSpaceText(facts, figures)}`],
        // While the alarm is active, report what has filled the database instead.
        explainedBy: suspect.span.toMs < facts.now.toMs ? [] : ['key-leak', 'compaction-stopped', 'free-pages'],
      })),
      ...periods(facts, 'CORRUPT', corrupt !== undefined).map((suspect) => ({
        ...suspect,
        evidence: [`the data of ${listText(corrupt ?? []) || 'a member'} differs from that of the others`],
      })),
    ]
  },
  next: () => [`for the alarms that are still active, and their fix: ${suggest`status`}`],
}

/** The times in which the alarm `name` was active: from each logged start to the next logged end, or until now. */
function periods(facts: DiagnosisFacts, name: string, isActive: boolean): Omit<Suspect, 'evidence'>[] {
  const raised = [
    ...facts.signs('alarm').filter((sign) => sign.name === name),
    ...(name === 'NOSPACE' ? facts.signs('no-space') : []),
  ]
  const ends = facts.signs('alarm-end').filter((sign) => sign.name === name)
  const spans = raised.map(({ atMs }) => ({
    fromMs: atMs,
    toMs: ends.find((end) => end.atMs >= atMs)?.atMs ?? (isActive ? facts.now.toMs : atMs),
  }))
  return bursts([...spans, ...(isActive ? [facts.now] : [])]).map((span) => ({
    span,
    hosts: [],
    certainty: 'certain',
    // Each subject becomes a separate finding.
    subject: name,
    message: `the alarm ${name} ${span.items.includes(facts.now) ? 'rejects' : 'rejected'} all writes`,
  }))
}
