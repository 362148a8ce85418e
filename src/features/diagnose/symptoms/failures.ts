import { maxOwnRefusals } from '#deployed/login/layout.ts'
import type { DiagnosisFacts } from '../facts.ts'
import type { FailureJson as Failure } from '../model.ts'
import { ranked, sum } from '../numbers.ts'
import type { HostRecord } from '../recording.ts'
import { amountOf, listText } from '../wording.ts'

/** Fewer failures in a sample are normal, as of a client that finds its lease expired. */
export const minFailures = 5

/**
 * Whether etcd-deploy may have caused this failure. With a password, its scripts try each call without a login first.
 * Failed writes and logins are attributed to clients.
 */
export function mayBeOwnRefusal({ usesPassword }: HostRecord, { method, status }: Failure): boolean {
  return usesPassword === true && status === 'InvalidArgument' && !['Put', 'Txn', 'Authenticate'].includes(method)
}

/** The requests that have failed between the two readings of the metrics (the sample), the most frequent first. */
export function sampledFailures({ hosts }: DiagnosisFacts): Failure[] {
  const grown = hosts.flatMap((host) =>
    failuresSinceStart(host).flatMap((failure) => {
      const earlier = host.before?.failures
      const same = earlier?.find(({ method, status }) => method === failure.method && status === failure.status)
      const count = earlier === undefined ? 0 : failure.count - (same?.count ?? 0)
      return count > (mayBeOwnRefusal(host, failure) ? maxOwnRefusals : 0) ? [{ ...failure, count }] : []
    }),
  )
  return ranked(grown, ({ count }) => count)
}

/**
 * Expected failures: clients with a password log in even if authentication is off, and `space --reclaim` repeats its
 * compaction.
 */
const harmless = new Set(['Authenticate FailedPrecondition', 'Compact OutOfRange'])

export function failuresSinceStart({ name, after }: HostRecord): Failure[] {
  return (after?.failures ?? [])
    .filter(({ method, status }) => !harmless.has(`${method} ${status}`))
    .map((failure) => ({ ...failure, host: name }))
}

/** Whether etcd has rejected the request. With the other statuses, the request had no answer in time. */
export function isRefusal({ status }: Failure): boolean {
  return !['Unavailable', 'DeadlineExceeded', 'Canceled', 'Unknown'].includes(status)
}

/** One line for each of the most frequent kinds. */
export function failureLines(failures: readonly Failure[]): string[] {
  const kinds = [...Map.groupBy(failures, ({ method, status }) => `of ${method} failed with ${status}`)]
  const total = (group: readonly Failure[]): number => sum(group, ({ count }) => count)
  return ranked(kinds, ([, group]) => total(group))
    .slice(0, 4)
    .map(([text, group]) => `${amountOf(total(group), 'call')} ${text} on ${listText(group.map(({ host }) => host))}`)
}
