import { hostsOfSigns, longestMs, type DiagnosisFacts } from '../facts.ts'
import { sum } from '../numbers.ts'
import { bursts, spanCovers, during, lengthMs, type Burst, type TimeSpan } from '../spans.ts'
import { msText } from '../wording.ts'
import { isLongDowntime } from './downtimes.ts'
import { failureLines, isRefusal, minFailures, sampledFailures } from './failures.ts'

/** Something that clients or members have suffered. Its lines describe it, and name no cause. */
export type Harm = TimeSpan & { lines: string[] }

/** Each period with harm, whether a rule knows its cause or not. */
export function harmIn(facts: DiagnosisFacts): Burst<Harm>[] {
  const { outages } = facts
  const down = facts.downtimes.filter((each) => isLongDowntime(facts, each) || during(outages, each).length > 0)
  return bursts(
    [
      ...outages.map((span) => harm(span, `the cluster had no quorum or no leader for ${lengthText(span)}`)),
      ...down.map((span) => harm(span, `etcd on ${span.host} was down for ${lengthText(span)}`)),
      ...uncountedHarm(facts),
      ...slowPeriods(facts).map((span) => harm(span, ...slownessLines(facts, span))),
    ],
    0,
  )
}

/**
 * The harm that shows neither in the effects of a finding nor in the timeline. That is a single member without a
 * leader, and what only the measurement (`facts.now`) shows: members that do not answer, timeouts in the metrics, and
 * packet loss to clients.
 */
export function uncountedHarm(facts: DiagnosisFacts): Harm[] {
  const { now } = facts
  const outages = [...facts.outages, ...facts.allowedOutages]
  const leaderless = facts.leaderless.filter(
    (span) => (lengthMs(span) >= 5000 || span.toMs >= now.toMs) && !outages.some((each) => spanCovers(each, span)),
  )
  const timeouts = sampledFailures(facts).filter((failure) => !isRefusal(failure))
  const isTimingOut = sum(timeouts, ({ count }) => count) >= minFailures && !facts.isPlanned(now)
  const present = [
    ...facts.hosts.flatMap(({ name, member }) => (member === 'silent' ? `etcd on ${name} did not answer` : [])),
    ...(isTimingOut ? failureLines(timeouts) : []),
    ...lossToClients(facts),
  ]
  return [
    ...leaderless.map((span) => harm(span, `${span.host} had no leader for ${lengthText(span)}`)),
    ...present.map((line) => harm(now, line)),
  ]
}

/** etcd logs nothing about a bad link to a client. */
function lossToClients({ hosts }: DiagnosisFacts): string[] {
  return hosts.flatMap(({ name, sample }) =>
    (sample?.clients ?? [])
      .filter(({ resent, segments }) => resent >= 4 && resent >= 0.02 * segments)
      .map(({ address, resent, segments }) => `${name} had to repeat ${resent} of ${segments} packets to ${address}`),
  )
}

/** The incidents, and also milder trouble in which a request has timed out or taken seconds, or which has lasted. */
function slowPeriods({ incidents, trouble }: DiagnosisFacts): TimeSpan[] {
  const rest = trouble.filter((sign) => during(incidents, sign, 5000).length === 0)
  const mild = bursts(rest, 3000).filter(
    ({ items }) =>
      items.some(({ kind }) => kind === 'timeout') ||
      longestMs(items) >= 2000 ||
      new Set(items.map(({ atMs }) => Math.floor(atMs / 1000))).size >= 8,
  )
  return [...incidents, ...mild]
}

function slownessLines(facts: DiagnosisFacts, span: TimeSpan): string[] {
  const trouble = during(facts.trouble, span)
  return hostsOfSigns(trouble).flatMap((host) => {
    const slowestMs = longestMs(trouble.filter((sign) => sign.host === host))
    return slowestMs > 0 ? `requests took up to ${msText(slowestMs)} on ${host}` : []
  })
}

function harm({ fromMs, toMs }: TimeSpan, ...lines: string[]): Harm {
  return { fromMs, toMs, lines }
}

function lengthText(span: TimeSpan): string {
  return msText(lengthMs(span))
}
