import { DeployError, combineErrors, refusedError, type Headline } from '#base/errors.ts'
import { roundedDurationText, offsetsOf, slowestClockMs, type Offset } from '#observe/clock-offsets.ts'
import type { ObservedState } from '#observe/state.ts'
import { backdated } from '#pki/backdated.ts'
import type { Certificate } from '#pki/certificate.ts'
import type { IssueTimes } from '#pki/leaf.ts'

/**
 * Returns when new certificates with a life of `days` begin. They begin early enough for the clocks of all hosts, and
 * the days count from the hosts' time, as the clock of the controller (this machine) may be wrong.
 *
 * This file compares clocks by their `Offset`: how many milliseconds one is ahead of the controller's. That is a range
 * from `least` to `most`, because reading a host's clock takes time.
 */
export function issueTimes(observed: ObservedState, controllerMs: number, days: number): IssueTimes {
  return {
    notBefore: backdated(slowestClockMs(observed, controllerMs)),
    daysFrom: backdated(hostsClockMs(observed, controllerMs, days)),
    lagMs: controllerMs - slowestClockMs(observed, controllerMs),
  }
}

/** Returns the time of the slowest host among the `trustedClocks`, or the controller's time if there is none. */
export function hostsClockMs(observed: ObservedState, controllerMs: number, days: number): number {
  const trusted = trustedClocks(observed, toleratedMs(days)).filter((clock) => clock !== controllerClock)
  return trusted.length === 0 ? controllerMs : controllerMs + Math.min(...trusted.map(({ least }) => least))
}

/**
 * Refuses to issue certificates if a clock is so wrong that a host would reject them, or that the controller could not
 * recognise expired ones. A host whose clock is slow is no problem, as the certificates begin early enough for it.
 */
export function refuseWrongClock(observed: ObservedState, days: number): void {
  const tolerated = toleratedMs(days)
  const hosts = offsetsOf(observed)
  const trusted = trustedClocks(observed, tolerated)
  if (!trusted.includes(controllerClock)) {
    const { least, most } = { least: Math.min(...trusted.map((each) => each.least)), most: Math.max(...trusted.map((each) => each.most)) } // prettier-ignore
    const offsetText = least > 0 ? `${roundedDurationText(least)} behind` : `${roundedDurationText(-most)} ahead of`
    const whose = trusted.length === 1 ? `the clock of ${trusted[0]?.name}` : 'the clocks of the hosts'
    throw wrongClock(
      { code: 'controller-clock-wrong', message: `the controller's clock is ${offsetText} ${whose}` },
      'synchronise the clock of this machine, or those of the hosts if it is right',
    )
  }
  const ahead = hosts.filter((host) => !trusted.includes(host) && host.least > tolerated)
  const [first] = ahead
  if (first === undefined) return
  const others = ahead.length === 1 ? '' : ` (and so are those of ${names(ahead.slice(1))})`
  throw wrongClock(
    {
      code: 'host-clock-ahead',
      message: `the clock of ${first.name} is ${roundedDurationText(first.least)} ahead of the controller's and of the other hosts'${others}`,
    },
    `synchronise the clock of ${names(ahead)}`,
  )
}

/** Refuses to issue certificates if the CA is not valid yet by the clock of a host, which would reject them all. */
export function refuseClockBefore(
  ca: Pick<Certificate, 'notBefore'>,
  observed: ObservedState,
  controllerMs: number,
): void {
  const errors = offsetsOf(observed)
    .filter(({ most }) => controllerMs + most < ca.notBefore.getTime())
    .map(
      ({ name, most }) =>
        new DeployError({
          host: name,
          message: 'the CA is not valid yet by the clock of this host: no certificate was issued',
          tried: 'compare the clocks before certificates are issued',
          answered: `clock ${new Date(controllerMs + most).toISOString()}, the CA is valid from ${ca.notBefore.toISOString()}`,
          next: ["synchronise the host's clock (chrony, systemd-timesyncd)", 'then run the same command again'],
        }),
    )
  if (errors.length > 0) throw combineErrors(errors, 'no certificate was issued')
}

/** Clocks may differ by half the validity of a certificate, and at most by 30 days. */
export function toleratedMs(days: number): number {
  return Math.min(30, days / 2) * 86_400_000
}

const controllerClock: Offset = { name: '', least: 0, most: 0 }

/**
 * Returns the clocks that are taken to be correct. If all hosts agree, they are trusted, as hosts are more often
 * synchronised than a personal computer. Otherwise the largest group that agrees is trusted, and in a tie the one with
 * the controller.
 */
function trustedClocks(observed: ObservedState, tolerated: number): Offset[] {
  const hosts = offsetsOf(observed)
  const agreeing = (reference: Offset, among: readonly Offset[]): Offset[] =>
    among.filter((other) => Math.max(reference.least - other.most, other.least - reference.most) <= tolerated)
  const all = [controllerClock, ...hosts]
  if (hosts.length > 0 && hosts.every((host) => agreeing(host, hosts).length === hosts.length))
    return hosts.every((host) => agreeing(host, [controllerClock]).length === 1) ? all : hosts
  return all.map((clock) => agreeing(clock, all)).reduce((largest, group) => (group.length > largest.length ? group : largest), []) // prettier-ignore
}

function names(hosts: readonly Offset[]): string {
  return hosts.map(({ name }) => name).join(', ')
}

export function wrongClock(headline: Headline, next: string): DeployError {
  return refusedError({
    ...headline,
    tried: 'compare the clocks before certificates are issued',
    answered: 'no certificate was issued, as members could reject it',
    next: [`${next} (chrony, systemd-timesyncd)`, 'then run the same command again'],
  })
}
