import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { countOf, hostsOf, longestMs, mostly, rate, type Facts, type Sign } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import type { HostRecord } from '../../recording.ts'
import { bursts, during, lengthMs } from '../../spans.ts'
import { msText, numberText, percent } from '../../wording.ts'

export const loginStorm: Cause = {
  finding: 'login-storm',
  find: (facts) => facts.withPast(ofSample(facts), ofLog(facts)),
  next: () => ['let that client keep its connection and its token, or use a certificate: each login costs a bcrypt'],
}

function ofSample(facts: Facts): Suspect[] {
  const isStorm = (host: HostRecord): boolean => rate(host, 'logins') >= (facts.hurts(facts.now, host.name) ? 2 : 5)
  const hosts = facts.hosts.filter(isStorm)
  if (hosts.length === 0) return []
  const user = ranked(facts.recording.wal?.now ?? [], ({ logins }) => logins).find(({ logins }) => logins > 0)?.client
  const evidence = [
    ...hosts.map(
      (host) =>
        `${host.name} checks ${numberText(rate(host, 'logins'))} passwords a second, with ${percent(rate(host, 'cpuS'))} of a core`,
    ),
    ...loggedLines(during(loginsIn(facts), facts.now)),
  ]
  const message = `${user ?? 'a client'} logs in again and again`
  return [{ span: facts.now, hosts: hosts.map(({ name }) => name), certainty: 'certain', message, evidence }]
}

function ofLog(facts: Facts): Suspect[] {
  // With a password, each of our commands logs in about ten times, and a busy host logs all of these as slow.
  const mayBeOwnLogins = ({ items }: { items: readonly Sign[] }): boolean =>
    facts.hosts.some(({ usesPassword }) => usesPassword === true) &&
    countOf(items) < 100 &&
    items.every(({ kind }) => kind === 'slow-answer')
  return bursts(loginsIn(facts), 10_000)
    .filter((span) => countOf(span.items) >= Math.max(20, lengthMs(span) / 500) && !mayBeOwnLogins(span))
    .map((span) => ({
      span,
      hosts: hostsOf(span.items),
      // Slow logins may be victims too.
      certainty: countOf(span.items) >= facts.effects(span).slowRequests / 2 ? 'likely' : 'possible',
      message: 'a client logged in again and again',
      evidence: loggedLines(span.items),
    }))
}

function loginsIn(facts: Facts): Sign[] {
  return [
    ...facts.signs('login-failed'),
    ...facts.signs('slow-answer').filter(({ operation }) => operation === 'login'),
  ]
}

function loggedLines(logins: readonly Sign[]): Suspect['evidence'] {
  const { 'login-failed': failed, 'slow-answer': slow } = Object.groupBy(logins, ({ kind }) => kind)
  const address = mostly(logins, 'address')
  return [
    slow &&
      `${countText(countOf(slow), 'login')} took up to ${msText(longestMs(slow))}${address ? `, mostly from ${address}` : ''}`,
    failed && `${countText(countOf(failed), 'login')} had a wrong name or password`,
  ]
}
