import { DeployError, combineErrors, refusedError, type Headline } from '#base/errors.ts'
import { durationText, offsetsOf, slowestClockMs, type Offset } from '#observe/clock-offsets.ts'
import type { ObservedState } from '#observe/state.ts'
import { backdated } from '#pki/backdated.ts'
import type { Certificate } from '#pki/certificate.ts'
import type { IssueTimes } from '#pki/leaf.ts'

/**
 * Returns the validity of new certificates. It begins early enough for the clocks of all hosts, and the number of days
 * is counted from the hosts' time, as the controller's clock may be wrong.
 */
export function issueTimes(observed: ObservedState, controllerMs: number, days: number): IssueTimes {
  return {
    notBefore: backdated(slowestClockMs(observed, controllerMs)),
    daysFrom: backdated(hostsClockMs(observed, controllerMs, days)),
    lagMs: controllerMs - slowestClockMs(observed, controllerMs),
  }
}

/** Returns the time of the slowest clock among the hosts that agree. */
export function hostsClockMs(observed: ObservedState, controllerMs: number, days: number): number {
  const right = rightClocks(observed, toleratedMs(days)).filter((clock) => clock !== controller)
  return right.length === 0 ? controllerMs : controllerMs + Math.min(...right.map(({ least }) => least))
}

/**
 * Refuses to issue certificates if a clock is so wrong that a host would reject them, or that the controller could not
 * recognise expired ones. A host whose clock is slow is no problem, as the certificates begin early enough for it.
 */
export function refuseWrongClock(observed: ObservedState, days: number): void {
  const tolerated = toleratedMs(days)
  const hosts = offsetsOf(observed)
  const right = rightClocks(observed, tolerated)
  if (!right.includes(controller)) {
    const { least, most } = { least: Math.min(...right.map((each) => each.least)), most: Math.max(...right.map((each) => each.most)) } // prettier-ignore
    const way = least > 0 ? `${durationText(least)} behind` : `${durationText(-most)} ahead of`
    const whose = right.length === 1 ? `the clock of ${right[0]?.name}` : 'the clocks of the hosts'
    throw wrongClock(
      { code: 'controller-clock-wrong', message: `the controller's clock is ${way} ${whose}` },
      'synchronise the clock of this machine, or those of the hosts if it is right',
    )
  }
  const ahead = hosts.filter((host) => !right.includes(host) && host.least > tolerated)
  const [first] = ahead
  if (first === undefined) return
  const others = ahead.length === 1 ? '' : ` (and so are those of ${names(ahead.slice(1))})`
  throw wrongClock(
    {
      code: 'host-clock-ahead',
      message: `the clock of ${first.name} is ${durationText(first.least)} ahead of the controller's and of the other hosts'${others}`,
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

/** Offsets are relative to the controller's clock. */
const controller: Offset = { name: '', least: 0, most: 0 }

/**
 * Returns the clocks that agree: all hosts if they agree, as hosts are synchronised more often than a personal
 * computer, else the largest group. Of two equally large groups, the one with the controller is used.
 */
function rightClocks(observed: ObservedState, tolerated: number): Offset[] {
  const hosts = offsetsOf(observed)
  const agreeing = (with_: Offset, among: readonly Offset[]): Offset[] =>
    among.filter((other) => Math.max(with_.least - other.most, other.least - with_.most) <= tolerated)
  const all = [controller, ...hosts]
  if (hosts.length > 0 && hosts.every((host) => agreeing(host, hosts).length === hosts.length))
    return hosts.every((host) => agreeing(host, [controller]).length === 1) ? all : hosts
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
