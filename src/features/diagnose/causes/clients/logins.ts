import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import {
  signCount,
  hostsOfSigns,
  longestMs,
  mostFrequentValue,
  rate,
  type DiagnosisFacts,
  type LoggedSign,
} from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import type { HostRecord } from '../../recording.ts'
import { bursts, during, lengthMs } from '../../spans.ts'
import { msText, numberText, percent } from '../../wording.ts'

/** Finds clients that log in very often: in the sample (the measurement at `facts.now`), and in the logs. */
export const loginStorm: Cause = {
  finding: 'login-storm',
  find: (facts) => facts.withPast(suspectsFromSample(facts), suspectsFromLog(facts)),
  next: () => ['let that client keep its connection and its token, or use a certificate: each login costs a bcrypt'],
}

function suspectsFromSample(facts: DiagnosisFacts): Suspect[] {
  // In logins a second. Fewer are enough if clients have noticed trouble.
  const isStorm = (host: HostRecord): boolean =>
    rate(host, 'logins') >= (facts.clientsSuffer(facts.now, host.name) ? 2 : 5)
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

function suspectsFromLog(facts: DiagnosisFacts): Suspect[] {
  // With a password, each command of etcd-deploy logs in about ten times, and a busy host logs all of these as slow.
  const mayBeOwnLogins = ({ items }: { items: readonly LoggedSign[] }): boolean =>
    facts.hosts.some(({ usesPassword }) => usesPassword === true) &&
    signCount(items) < 100 &&
    items.every(({ kind }) => kind === 'slow-answer')
  return bursts(loginsIn(facts), 10_000)
    // At least 20 logins, and two a second.
    .filter((span) => signCount(span.items) >= Math.max(20, lengthMs(span) / 500) && !mayBeOwnLogins(span))
    .map((span) => ({
      span,
      hosts: hostsOfSigns(span.items),
      // Another cause can slow logins down too. A storm is likely only if logins are half of the slow requests.
      certainty: signCount(span.items) >= facts.effects(span).slowRequests / 2 ? 'likely' : 'possible',
      message: 'a client logged in again and again',
      evidence: loggedLines(span.items),
    }))
}

function loginsIn(facts: DiagnosisFacts): LoggedSign[] {
  return [
    ...facts.signs('login-failed'),
    ...facts.signs('slow-answer').filter(({ operation }) => operation === 'login'),
  ]
}

function loggedLines(logins: readonly LoggedSign[]): Suspect['evidence'] {
  const { 'login-failed': failed, 'slow-answer': slow } = Object.groupBy(logins, ({ kind }) => kind)
  const address = mostFrequentValue(logins, 'address')
  return [
    slow &&
      `${countText(signCount(slow), 'login')} took up to ${msText(longestMs(slow))}${address ? `, mostly from ${address}` : ''}`,
    failed && `${countText(signCount(failed), 'login')} had a wrong name or password`,
  ]
}
