import { exitCode, type ExitCode } from '#base/errors.ts'
import type { Cause, Suspect } from './cause.ts'
import { causes } from './causes/all.ts'
import { noCause, unexplainedWarning } from './causes/none.ts'
import { examined, hasUnexpectedGap, isRecordComplete } from './examined.ts'
import { DiagnosisFacts, isGrave } from './facts.ts'
import { loadOf } from './load.ts'
import type { DiagnosisJson, Effects, FindingJson } from './model.ts'
import { highest, ranked, sum } from './numbers.ts'
import type { Recording } from './recording.ts'
import { jobsAround, jobsIn, jobText, newJobs, type HostJob } from './signs/jobs.ts'
import { bursts, during, lengthMs, overlaps, type TimeSpan } from './spans.ts'
import { failuresSinceStart } from './symptoms/failures.ts'
import { uncountedHarm } from './symptoms/harm.ts'
import { warningsOf } from './symptoms/warnings.ts'
import { timelineOf } from './timeline.ts'
import { clockText, msText } from './wording.ts'

/** A suspect, which is one occurrence of a possible cause of trouble, together with that cause. */
type Case = Suspect & { cause: Cause }

/**
 * Turns a recording into findings. A recording has the hosts' logs of a period, and a sample: measurements of a few
 * seconds (`facts.now`). Each known cause searches it for suspects; those that are only the effect of another are
 * dropped, and the rest are ranked. Nothing else is read, so a saved recording gives the same findings later.
 */
export function conclude(recording: Recording): DiagnosisJson {
  const facts = new DiagnosisFacts(recording)
  const suspects = causes
    .flatMap((cause) => cause.find(facts).map((suspect) => ({ ...suspect, cause })))
    // With --until, the period ends before the sample, whose suspects must then be dropped.
    .filter(({ span }) => span.fromMs <= recording.untilMs)
  // Remove each explained suspect at once, so that two suspects cannot explain each other away.
  const remaining = new Set(suspects)
  for (const victim of suspects.toReversed()) if (isExplained(facts, victim, [...remaining])) remaining.delete(victim)
  const jobs = jobsIn(facts)
  // An episode is a time in which harmful suspects overlap. The headlines and the timeline both count effects by
  // episode, so that their numbers agree. A latent cause is only a risk, and has done no harm yet.
  const harmful = suspects.filter((each) => each.cause === noCause || (remaining.has(each) && !each.cause.isLatent))
  const episodes = bursts(
    harmful.map(({ span }) => span),
    0,
  )
  const casesByFinding = Map.groupBy(remaining, ({ cause, hosts, subject }) => [cause.finding, subject ?? hosts].join())
  return {
    v: 1,
    type: 'diagnosis',
    since: iso(recording.sinceMs),
    until: iso(recording.untilMs),
    sampledAt: iso(facts.now.toMs),
    findings: ranked(
      [...casesByFinding.values()].flatMap((cases) => findingOf(facts, cases, jobs, episodes)),
      importance,
    ),
    complete: recording.hosts.every(isRecordComplete),
    effects: facts.effects({ fromMs: recording.sinceMs, toMs: recording.untilMs }),
    timeline: timelineOf(facts, jobs, episodes),
    warnings: warningsOf(facts, episodes),
    failedRequests: recording.hosts.flatMap(failuresSinceStart),
    load: loadOf(facts),
    hosts: recording.hosts.map(examined),
  }
}

export function diagnosisExitCode({ findings, hosts }: DiagnosisJson, recording: Recording): ExitCode {
  if (!hosts.some(({ read }) => read)) return exitCode.failed
  // A finding is `grave` if clients have suffered. Otherwise a rejected client may be only a health check, and does not
  // change the exit code.
  const hasTrouble = findings.some(({ code, grave }) => grave || code !== 'client-rejected')
  return hasTrouble || recording.hosts.some((host) => hasUnexpectedGap(recording, host))
    ? exitCode.differs
    : exitCode.done
}

/** Whether other suspects at about the same time can have caused `victim`. */
function isExplained(facts: DiagnosisFacts, victim: Case, suspects: readonly Case[]): boolean {
  const near = suspects.filter(({ span }) => overlaps(span, victim.span, span === facts.now ? 15_000 : 5000))
  const culprits = near.filter((culprit) => canCause(culprit, victim))
  return lastLongEnough(facts, culprits, victim.span)
}

/**
 * Whether the culprits, with 20 s added to each, last for more than half of the incident: a short cause does not
 * explain a long one. A cause from the sample always does, because its start is unknown.
 */
function lastLongEnough(facts: DiagnosisFacts, culprits: readonly Case[], incident: TimeSpan): boolean {
  return sum(culprits, ({ span }) => (span === facts.now ? Infinity : lengthMs(span) + 20_000)) > lengthMs(incident) / 2
}

function canCause(culprit: Case, victim: Case): boolean {
  if (culprit.isHarmless === true) return false
  if (victim.cause === unexplainedWarning) return culprit.cause !== unexplainedWarning
  if (culprit === victim || culprit.cause === noCause) return false
  const isVictimGuess = victim.certainty === 'possible'
  const isCulpritFirm = culprit.certainty !== 'possible'
  // A mere guess gives way to any firm cause that does harm, and "no cause found" gives way even to a guess.
  if (isVictimGuess && !culprit.cause.isLatent && (isCulpritFirm || victim.cause === noCause)) return true
  const strongerCauses = [...(victim.cause.explainedBy ?? []), ...(victim.explainedBy ?? [])]
  if (!strongerCauses.includes(culprit.cause.finding) || !(isCulpritFirm || isVictimGuess)) return false
  // A suspect without hosts concerns the whole cluster.
  const isEverywhere = culprit.hosts.length === 0 || victim.hosts.length === 0
  return isEverywhere || victim.hosts.some((host) => culprit.hosts.includes(host))
}

/** Merges the occurrences of one cause into a finding, which describes the worst of them. */
function findingOf(
  facts: DiagnosisFacts,
  cases: readonly Case[],
  jobs: readonly HostJob[],
  episodes: readonly TimeSpan[],
): FindingJson[] {
  const rated = cases.map((each) => {
    if (each.cause.isLatent)
      return { ...each, period: each.span, effects: noEffects, grave: makesClientsFail(facts, each) }
    const period = during(episodes, each.span).find((episode) => lastLongEnough(facts, [each], episode)) ?? each.span
    const effects = facts.effects(period)
    return { ...each, period, effects, grave: isGrave(effects) || makesClientsFail(facts, each) }
  })
  const [worst] = ranked(rated, importance)
  if (worst === undefined) return []
  const { cause, span, period, hosts, certainty, message, effects, grave } = worst
  const starts = bursts(
    cases.map((each) => each.span),
    0,
  ).map(({ fromMs }) => fromMs)
  const hostJobs = jobs.filter(({ host }) => hosts.includes(host) || cause === noCause)
  const concurrentJobs = span !== facts.now ? jobsAround(hostJobs, span) : cause.isLatent ? [] : newJobs(hostJobs, span)
  // List other harm of the same period as evidence. It may have another cause, but would otherwise not be reported.
  const otherHarm = cause.isLatent || cause === noCause ? [] : during(uncountedHarm(facts), period).slice(0, 4)
  const evidence = [
    ...worst.evidence,
    ...concurrentJobs.map(jobText),
    ...otherHarm.flatMap(({ lines }) => lines.map((line) => `meanwhile, ${line}`)),
    starts.length > 1 && repetitionText(starts),
  ]
  // Trouble that has ended in the first third of the sample does not count as ongoing.
  const lateInSample = { ...facts.now, fromMs: facts.now.fromMs + lengthMs(facts.now) / 3 }
  const times = {
    from: iso(period.fromMs),
    to: iso(period.toMs),
    occurrences: starts.length,
    ongoing: cases.some((each) => overlaps(each.span, lateInSample)),
  }
  const outage = cause.fillsQuota === true && facts.recording.isOutOfSpace ? 'etcd rejects all writes (NOSPACE): ' : ''
  const texts = {
    message: outage + message,
    evidence: evidence.filter((line) => typeof line === 'string'),
    next: [...(worst.next ?? []), ...(worst.isHarmless === true ? [] : cause.next(span))],
  }
  return [{ code: cause.finding, hosts, certainty, ...times, grave, effects, ...texts }]
}

function makesClientsFail({ recording }: DiagnosisFacts, { cause, isHarmless }: Case): boolean {
  if (isHarmless === true) return false
  return cause.isGrave === true || (cause.fillsQuota === true && recording.isOutOfSpace)
}

const noEffects: Effects = { outageMs: 0, elections: 0, timeouts: 0, slowRequests: 0, slowestMs: 0 }

/** Ranks findings: certain and likely ones before possible ones, then grave ones, then by the harm done. */
function importance({ certainty, grave, effects }: Pick<FindingJson, 'certainty' | 'grave' | 'effects'>): number {
  const { outageMs, elections, timeouts, slowRequests, slowestMs } = effects
  // The unit is one slow request. An election weighs as much as one second of outage, or as ten timeouts.
  const harm = outageMs / 10 + 100 * elections + 10 * timeouts + slowRequests + slowestMs / 100
  return (certainty === 'possible' ? 0 : 2e9) + (grave ? 1e9 : 0) + harm
}

function repetitionText(startsMs: readonly number[]): string {
  const pauses = startsMs.slice(1).map((ms, index) => ms - (startsMs[index] ?? 0))
  const longest = highest(pauses, Number)
  const rhythm = pauses.length > 1 && pauses.every((ms) => ms > 0.9 * longest) ? `, about every ${msText(longest)}` : ''
  return `this happened ${startsMs.length} times${rhythm}, last at ${clockText(startsMs.at(-1) ?? 0)}`
}

function iso(timeMs: number): string {
  return new Date(timeMs).toISOString()
}
