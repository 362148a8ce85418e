import type { Cluster } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { cleanLine } from '#ui/text.ts'
import type { BackupDisk, BackupJson, ListedHost, RestoreRequest } from './backup-model.ts'
import { plainName } from './backup-name.ts'

/** Parses the output of list-backups.sh. A host is not trusted, so each value must match its pattern below. */
export function parseBackups(cluster: Cluster, host: string, output: string, nowMs: number): ListedHost {
  // The output begins with facts about the host. Each line `==> PATH <==` then begins the description of one backup.
  // `tail` may put the path in quotes.
  const [head = '', ...descriptions] = `\n${output}`.split(/\n(?===> )/)
  const hostFacts = new FieldLines(head)
  const backups: BackupJson[] = []
  const ignored: string[] = []
  for (const description of descriptions) {
    const [, clusterId = '', name = ''] =
      /^==> .*\/([^/\n]+)\/([^/\n]+)\.info['"]? <==(?:\n|$)/.exec(description.slice(0, 5000)) ?? []
    const backup = backupOf(cluster, { host, clusterId, name, description }, nowMs)
    if (backup === undefined) ignored.push(`${clusterId}/${name}.db`)
    else backups.push(backup)
  }
  const directory = hostFacts.matching('directory', /^(missing|read-only)$/)
  const stoppedTimers = ['backup', 'backup-test'].filter((job) => hostFacts.has(`${job}-timer`))
  return {
    host,
    backups,
    ...(ignored.length > 0 && { ignored }),
    disk: diskOf(hostFacts),
    ...(directory !== null && { directory: directory as 'missing' | 'read-only' }),
    ...(stoppedTimers.length > 0 && { stoppedTimers }),
    failed: { backup: hostFacts.sentence('backup') ?? undefined, test: hostFacts.sentence('backup-test') ?? undefined },
  }
}

/** Clocks may differ by this much before a date counts as wrong. catalog.sh has the same limit. */
export const clockToleranceMs = 15 * 60_000

const clusterIdPattern = /^[0-9a-f]{1,16}$/
const memberPattern = /^[A-Za-z0-9][\w.-]{0,62}$/
const urlPattern = /^https?:\/\/[\w.:[\]-]{1,260}$/

interface Described extends Pick<BackupJson, 'host' | 'clusterId' | 'name'> {
  /** The text of the backup's .info file. Earlier releases of etcd-deploy wrote fewer fields; a copy may lack it. */
  description: string | undefined
}

/**
 * Describes one backup from its name and its .info file. Returns undefined for an unsafe name or cluster ID, and for a
 * renamed backup without a valid description.
 */
export function backupOf(cluster: Cluster | undefined, described: Described, nowMs: number): BackupJson | undefined {
  const { host, clusterId, name, description } = described
  // Ignore a backup that has the name of a node, because `recover --from` takes both kinds of names.
  const isNode = cluster?.nodes.some((node) => node.name === name) === true
  if (!plainName.test(name) || isNode || !clusterIdPattern.test(clusterId)) return undefined
  const facts = new FieldLines(description ?? '')
  // Unless the user has renamed a backup, its name begins with a time such as 2026-01-31T12-00-00Z.
  const timeInName = timeOf(name.slice(0, 20))
  const revision = facts.number('revision')
  const time = facts.time('time') ?? timeInName
  if (time === null || (timeInName === null && revision === null)) return undefined
  const isFuture = (moment: string | null): boolean => Date.parse(moment ?? '') > nowMs + clockToleranceMs
  const memberUrl = facts.matching('from', urlPattern) ?? ''
  const suspect =
    facts.sentence('suspect') ??
    (facts.has('failed') ? `it has failed its test: ${facts.sentence('failed')}` : null) ??
    (description !== undefined && revision === null ? 'its description is damaged' : null)
  // An earlier release of etcd-deploy may have tested a backup without comparing any keys. So a test counts only if it
  // has compared all keys, or if there was a hash to compare them with.
  const tested = facts.has('all_keys') || facts.has('hash') ? facts.time('tested') : null
  const copied = facts.time('copied')
  // A drop is the deletion of many keys between this backup and the next. This one is then kept for longer.
  const keysAfterDrop = facts.number('dropped_to')
  const alarm = facts.matching('alarm', /^(CORRUPT|unknown)$/)
  const restore = /^(latest|no-journal|other)(?: (\S+))?$/.exec(facts.sentence('restore') ?? '')
  const differing = (facts.sentence('differs') ?? '').split(', ').filter((member) => memberPattern.test(member))
  return {
    name,
    host,
    clusterId,
    time,
    // Earlier releases recorded a revision that is too low if a compaction had removed the last deletions.
    revision: Math.max(revision ?? 0, facts.number('compacted') ?? 0),
    keys: facts.number('keys'),
    sizeBytes: facts.number('size') ?? 0,
    tested: suspect !== null || isFuture(tested) ? null : tested,
    copied,
    copyFailed: copied === null && facts.has('copy_failed'),
    member:
      facts.matching('member', memberPattern) ??
      cluster?.nodes.find((node) => clientUrls(cluster, node).includes(memberUrl))?.name ??
      memberUrl,
    comparedWith: facts.matching('compared', memberPattern),
    notChecked: facts.sentence('uncompared') ?? (alarm === 'unknown' ? 'the alarms could not be read' : null),
    savedDuringCorrupt: alarm === 'CORRUPT',
    suspect,
    isFutureDated: isFuture(time),
    drop:
      keysAfterDrop === null
        ? null
        : { keys: keysAfterDrop, time: facts.time('dropped') ?? time, keptUntil: facts.time('kept_until') },
    lacksV2Keys: facts.has('v2'),
    ...(differing.length > 0 && { differingMembers: differing }),
    ...(restore && { restore: { request: restore[1] as RestoreRequest, sourceTime: timeOf(restore[2] ?? '') } }),
  }
}

function diskOf(facts: FieldLines): BackupDisk | undefined {
  // The host reports KiB.
  const [free, reserve, database, journal, total] = ['free', 'reserve', 'database', 'journal', 'total'].map(
    (field) => facts.number(field) ?? undefined,
  )
  if (free === undefined || reserve === undefined || database === undefined) return undefined
  return {
    freeBytes: 1024 * free,
    ...(total !== undefined && { totalBytes: 1024 * total }),
    reserveBytes: 1024 * reserve,
    databaseBytes: 1024 * database,
    isShared: facts.has('shared'),
    ...(journal !== undefined && { journalBytes: 1024 * journal }),
  }
}

/** Converts the time in a name to RFC 3339, and accepts that too. */
export function timeOf(text: string): string | null {
  const time = /^\d{4}-\d\d-\d\dT\d\d[:-]\d\d[:-]\d\dZ$/.test(text) ? text.replace(/-(\d\d)-(\d\d)Z/, ':$1:$2Z') : ''
  return Number.isNaN(Date.parse(time)) ? null : time
}

/** Reads lines `field=value`. If a field is repeated, the last line counts. An invalid value is returned as null. */
export class FieldLines {
  readonly #values = new Map<string, string>()

  constructor(text: string) {
    for (const line of text.split('\n')) {
      const separator = line.indexOf('=')
      if (separator > 0)
        this.#values.set(line.slice(0, separator).trim(), line.slice(separator + 1, separator + 2000).trim())
    }
  }

  has(field: string): boolean {
    return (this.#values.get(field) ?? '') !== ''
  }

  matching(field: string, pattern: RegExp): string | null {
    const value = this.#values.get(field) ?? ''
    return pattern.test(value) ? value : null
  }

  /** Accepts at most 15 digits, so that the sum of a few numbers is still exact. */
  number(field: string): number | null {
    const digits = this.matching(field, /^\d{1,15}$/)
    return digits === null ? null : Number(digits)
  }

  time(field: string): string | null {
    return timeOf(this.#values.get(field) ?? '')
  }

  /** Free text, which only messages quote. */
  sentence(field: string): string | null {
    return this.has(field) ? cleanLine(this.#values.get(field) ?? '', 600) || '?' : null
  }
}
