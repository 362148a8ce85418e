import type { Cause, Suspect } from '../../cause.ts'
import { hostsOfSigns, type DiagnosisFacts } from '../../facts.ts'
import type { FailureJson } from '../../model.ts'
import { sum } from '../../numbers.ts'
import { lengthMs, type TimeSpan } from '../../spans.ts'
import {
  failureLines,
  failuresSinceStart,
  isRefusal,
  minFailures,
  mayBeOwnRefusal,
  sampledFailures,
} from '../../symptoms/failures.ts'

/**
 * Finds requests that etcd has refused: during the sample (the measurement at `facts.now`), or else since its start.
 * `isLatent` says that refusals explain no slow request and no election.
 */
export const requestsRefused: Cause = {
  finding: 'requests-refused',
  isLatent: true,
  explainedBy: ['alarm', 'login-storm', 'write-flood'],
  find(facts) {
    const present = suspects(sampledFailures(facts), facts.now, 'refuses requests', 'certain')
    return present.length > 0 ? present : pastSuspects(facts)
  },
  next: () => ["read the error in the client's log, as etcd does not record who sent these requests"],
}

const meanings: Record<string, string> = {
  InvalidArgument: 'a request is too large or has too many operations, or its login is wrong or missing',
  PermissionDenied: 'the user lacks a role for the key or the operation',
  Unauthenticated: 'the token has expired, or is from before a restart',
  ResourceExhausted: 'the database is full, a message is too large, or too many writes are waiting',
  OutOfRange: 'the revision has been compacted, or lies in the future',
  NotFound: 'the lease has expired, or the member does not exist',
  FailedPrecondition: 'the member is a learner or not the leader, or a lease, user or role is not as expected',
}

/**
 * etcd's counters of failed requests have no times. Use them only if the member's process is not much older than the
 * examined period.
 */
function pastSuspects(facts: DiagnosisFacts): Suspect[] {
  const { sinceMs, untilMs } = facts.recording
  const period = { fromMs: sinceMs, toMs: facts.now.fromMs }
  const oldestMs = sinceMs - Math.max(600_000, lengthMs(period))
  const recentlyStarted = facts.hosts.filter(({ after }) => 1000 * (after?.figures.startedAtS ?? 0) >= oldestMs)
  // With `--until`, the period ends in the past, and the failures may have happened after it.
  if (untilMs < facts.now.fromMs) return []
  const failures = recentlyStarted.flatMap((host) =>
    failuresSinceStart(host).filter((failure) => !mayBeOwnRefusal(host, failure)),
  )
  return suspects(failures, period, 'has refused requests since its start, at unknown times', 'possible')
}

function suspects(
  all: readonly FailureJson[],
  span: TimeSpan,
  what: string,
  certainty: Suspect['certainty'],
): Suspect[] {
  const failures = all.filter(isRefusal)
  // Failures at unknown times are weaker evidence than those of the sample, so four times as many are needed.
  if (sum(failures, ({ count }) => count) < (certainty === 'certain' ? 1 : 4) * minFailures) return []
  const statuses = [...new Set(failures.map(({ status }) => status))].filter((each) => Object.hasOwn(meanings, each))
  const evidence = [...failureLines(failures), ...statuses.map((status) => `${status}: ${meanings[status]}`)]
  // A full database explains these refusals, so report what has filled it instead.
  const explainedBy = statuses.every((status) => status === 'ResourceExhausted')
    ? (['key-leak', 'compaction-stopped', 'free-pages'] as const)
    : []
  return [{ span, hosts: hostsOfSigns(failures), certainty, message: `etcd ${what}`, evidence, explainedBy }]
}
