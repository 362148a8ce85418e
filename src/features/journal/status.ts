import { suggest } from '#base/suggest.ts'
import { reached, reachedHosts } from '#observe/state.ts'
import { unixSeconds, type StatusFacts, type StatusSection, type StatusWarning } from '#session/status-section.ts'
import { markedLine } from '#ui/marked-line.ts'
import { ageText, secondsText } from '#ui/units.ts'
import { allowedLagS } from './lag.ts'
import { notAskedText } from './read/journal.ts'
import { journalUnit, notAskedOf, notListedText, readHostJournals, type HostJournal } from './read/on-hosts.ts'
import { reachFrom, spansOf } from './read/spans.ts'
import { journalFailed } from './save-now.ts'

/**
 * The journal is the record of all changes of keys that the hosts save between backups, in files called segments. This
 * is its state in `status`, for all hosts together.
 */
export interface JournalStatus {
  /** The interval `backup.journal`. */
  everySeconds: number
  /**
   * The newest revision that is saved, and when the cluster had it (RFC 3339). Null if no host that was asked has one.
   */
  revision: number | null
  time: string | null
  ageSeconds: number | null
  /** True if no host has saved it for three intervals, and at least five minutes. */
  lags: boolean
  /** Like `lags`, for the off-site copies that `backup.copyWith` makes. False without that setting. */
  copyLags: boolean
  /** Revisions after the newest backup that no host has. A restore cannot go beyond them. */
  gap: { from: number; to: number } | null
  /** The hosts whose journal could not be read. The other keys describe only the rest. */
  notAsked: string[]
}

interface Json {
  journal?: JournalStatus
}

export const journalSection: StatusSection<Json, HostJournal[]> = {
  read: readHostJournals,
  evaluate(facts, hosts = []) {
    const everyS = facts.cluster.backup?.journalS
    if (everyS === undefined || hosts.length === 0) return { json: {} }
    return { json: { journal: journalStatus(facts, hosts, everyS) }, warnings: hosts.flatMap(warningsOf) }
  },
  needsAttention: ({ journal }) => journal !== undefined && (journal.lags || journal.copyLags || journal.gap !== null),
  lines({ journal }, colors) {
    if (journal === undefined) return []
    const { everySeconds, lags, copyLags, gap, notAsked } = journal
    const problems = [
      lags && `the journal lags: the hosts should save it every ${ageText(everySeconds)}`,
      copyLags && !lags && 'the copies of the journal lag',
      gap !== null && `the journal lacks revisions ${gap.from} to ${gap.to}, so later writes cannot be restored`,
    ].flatMap((text) => (text === false ? [] : [markedLine('!', null, `${text}${notAskedText(notAsked)}`, colors)]))
    const next = `    to save a backup and the journal, and see why that fails: ${suggest`backup now`}`
    return problems.length === 0 ? [] : [...problems, next]
  },
  summary({ journal }) {
    if (journal === undefined) return undefined
    const { ageSeconds, revision, notAsked } = journal
    if (isUnknown(journal)) return `journal unknown${notAskedText(notAsked)}`
    if (ageSeconds === null) return 'no journal of this cluster yet'
    return `journal up to revision ${revision}, ${ageSeconds < 120 ? secondsText(1000 * ageSeconds) : ageText(ageSeconds)} old`
  },
  metrics: [
    {
      name: 'etcd_deploy_journal_timestamp_seconds',
      help: 'The time up to which the journal is saved; 0 for never.',
      samples: ({ journal }) =>
        journal === undefined || isUnknown(journal)
          ? []
          : [[{ kind: 'saved' }, journal.time === null ? 0 : unixSeconds(journal.time)]],
    },
  ],
}

function isUnknown({ time, notAsked }: JournalStatus): boolean {
  return time === null && notAsked.length > 0
}

function journalStatus(facts: StatusFacts, hosts: readonly HostJournal[], everySeconds: number): JournalStatus {
  const { cluster, observed, now } = facts
  // If no member answers, take the ID from `formed`, the marker that a host keeps of its bootstrapped cluster.
  const clusterId = facts.clusterId ?? reachedHosts(observed).flatMap(([, { formed }]) => formed?.clusterId ?? [])[0]
  const segments = hosts.flatMap((host) => host.segments).filter((segment) => segment.clusterId === clusterId)
  const nowS = now.getTime() / 1000
  // Ignore times more than 15 minutes in the future, so that a wrong clock cannot hide a lag.
  const latest = (times: readonly number[]): number => highest(times.filter((timeS) => timeS <= nowS + 900))
  const savedS = latest(segments.map(({ toMs }) => toMs / 1000))
  const copiedS = latest(hosts.map((host) => host.copiedS.get(clusterId ?? '') ?? 0))
  // A journal that was just set up does not lag, so count from the installation of its systemd unit at the earliest. A
  // missing unit counts as installed now, because `status` reports that as drift.
  const unit = `/etc/systemd/system/${journalUnit(cluster)}`
  const installedS = Math.min(
    nowS,
    ...reachedHosts(observed).map(([, hostState]) => hostState.files.get(unit)?.modifiedS ?? nowS),
  )
  // If the cluster ID is unknown, a host that could not be observed does not prove that there is no journal.
  const conclusiveHosts =
    clusterId === undefined ? hosts.filter(({ host }) => reached(observed, host) !== undefined) : hosts
  const notAsked = notAskedOf(
    cluster,
    cluster.nodes.map(({ name }) => name),
    conclusiveHosts,
  )
  const isAnyHostRead = notAsked.length < cluster.nodes.length
  const isLate = (timeS: number): boolean =>
    isAnyHostRead && nowS - Math.max(timeS, installedS) > allowedLagS(everySeconds)
  const revision = highest(segments.map(({ last }) => last))
  const backupRevision = highest(hosts.map(({ backups }) => backups.get(clusterId ?? '') ?? 0))
  // A restore replays the segments on top of the newest backup, until a revision is missing. A segment that begins
  // later (`after` is the revision before its first) shows a gap, unless it is recent and other hosts may still fill
  // the gap.
  const lastReplayable = reachFrom(spansOf(segments), backupRevision)
  const laterSegments = segments.filter(({ after }) => after > lastReplayable)
  const areLaterRecent = laterSegments.every(
    ({ fromMs }) => Math.abs(nowS - fromMs / 1000) <= allowedLagS(everySeconds),
  )
  const startsAfterGap =
    areLaterRecent && mayGapBeFilled(hosts, clusterId ?? '', lastReplayable)
      ? []
      : laterSegments.map(({ after }) => after)
  return {
    everySeconds,
    revision: savedS === 0 ? null : revision,
    time: savedS === 0 ? null : new Date(1000 * savedS).toISOString().replace('.000', ''),
    ageSeconds: savedS === 0 ? null : Math.max(0, Math.round(nowS - savedS)),
    lags: isLate(savedS),
    copyLags: cluster.backup?.copyWith !== undefined && isLate(copiedS),
    gap:
      backupRevision === 0 || startsAfterGap.length === 0
        ? null
        : { from: lastReplayable + 1, to: startsAfterGap.reduce((a, b) => Math.min(a, b)) },
    notAsked,
  }
}

/**
 * Whether a gap after `lastReplayable` may still be filled. A host without a backup begins its journal at the present
 * revision, and the other hosts save the earlier ones in their next run. But if one of them has failed or has already
 * skipped these revisions, the gap stays.
 */
function mayGapBeFilled(hosts: readonly HostJournal[], clusterId: string, lastReplayable: number): boolean {
  const startsOf = ({ segments, backups }: HostJournal): number[] => [
    ...segments.flatMap((segment) => (segment.clusterId === clusterId ? segment.after : [])),
    ...[backups.get(clusterId) ?? []].flat(),
  ]
  const hostsBeforeGap = hosts.filter((host) => startsOf(host).some((start) => start <= lastReplayable))
  return hostsBeforeGap.every((host) => host.failed === undefined && highest(startsOf(host)) <= lastReplayable)
}

function highest(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => Math.max(a, b), 0)
}

/** A failed run is only a note, because the next run catches up, and so do the other hosts. */
function warningsOf({ host, failed, notListed }: HostJournal): StatusWarning[] {
  const next = [`to try again: ${suggest`backup now --on ${host}`}`]
  if (notListed !== undefined) return [{ host, message: notListedText(notListed), next: [], severity: 'attention' }]
  return failed === undefined ? [] : [{ host, ...journalFailed(failed), next, severity: 'note' }]
}
