import type { Cluster } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { cleanLine } from '#ui/text.ts'
import type { BackupDisk, BackupJson, ListedHost, RestoreRequest } from './backup-model.ts'
import { plainName } from './backup-name.ts'

/** Parses the output of list-backups.sh. A host is not trusted, so each value must match its pattern below. */
export function parseBackups(cluster: Cluster, host: string, output: string, nowMs: number): ListedHost {
  const [head = '', ...descriptions] = `\n${output}`.split(/\n(?=info=)/)
  const facts = new Fields(head)
  const [backups, ignored]: [BackupJson[], string[]] = [[], []]
  for (const description of descriptions) {
    const [, clusterId = '', name = ''] =
      /^info=.*\/([^/\n]+)\/([^/\n]+)\.info(?:\n|$)/.exec(description.slice(0, 5000)) ?? []
    const backup = backupOf(cluster, { host, clusterId, name, description }, nowMs)
    if (backup === undefined) ignored.push(`${clusterId}/${name}.db`)
    else backups.push(backup)
  }
  const directory = facts.matching('directory', /^(missing|read-only)$/)
  const stopped = ['backup', 'backup-test'].filter((job) => facts.has(`${job}-timer`))
  return {
    host,
    backups,
    ...(ignored.length > 0 && { ignored }),
    disk: diskOf(facts),
    ...(directory !== null && { directory: directory as 'missing' | 'read-only' }),
    ...(stopped.length > 0 && { stoppedTimers: stopped }),
    failed: { backup: facts.sentence('backup') ?? undefined, test: facts.sentence('backup-test') ?? undefined },
  }
}

/** Clocks may differ by this much before a date counts as wrong. catalog.sh has the same limit. */
export const clockToleranceMs = 15 * 60_000

const clusterIdPattern = /^[0-9a-f]{1,16}$/
const memberPattern = /^[A-Za-z0-9][\w.-]{0,62}$/
const urlPattern = /^https?:\/\/[\w.:[\]-]{1,260}$/

interface Described extends Pick<BackupJson, 'host' | 'clusterId' | 'name'> {
  /** The text of the .info file. Those of earlier releases lack some fields, and a copy may have none. */
  description: string | undefined
}

/** Returns undefined for an unsafe name or cluster ID, and for a renamed backup without a valid description. */
export function backupOf(cluster: Cluster | undefined, described: Described, nowMs: number): BackupJson | undefined {
  const { host, clusterId, name, description } = described
  // `recover --from` takes the names of both nodes and backups.
  const isNode = cluster?.nodes.some((node) => node.name === name) === true
  if (!plainName.test(name) || isNode || !clusterIdPattern.test(clusterId)) return undefined
  const facts = new Fields(description ?? '')
  const [named, revision] = [timeOf(name.slice(0, 20)), facts.number('revision')]
  const time = facts.time('time') ?? named
  if (time === null || (named === null && revision === null)) return undefined
  const isFuture = (moment: string | null): boolean => Date.parse(moment ?? '') > nowMs + clockToleranceMs
  const from = facts.matching('from', urlPattern) ?? ''
  const suspect =
    facts.sentence('suspect') ??
    (facts.has('failed') ? `it has failed its test: ${facts.sentence('failed')}` : null) ??
    (description !== undefined && revision === null ? 'its description is damaged' : null)
  // Without a hash, the test of an earlier release may have compared no keys.
  const tested = facts.has('all_keys') || facts.has('hash') ? facts.time('tested') : null
  const [copied, left] = [facts.time('copied'), facts.number('dropped_to')]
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
      cluster?.nodes.find((node) => clientUrls(cluster, node).includes(from))?.name ??
      from,
    comparedWith: facts.matching('compared', memberPattern),
    notChecked: facts.sentence('uncompared') ?? (alarm === 'unknown' ? 'the alarms could not be read' : null),
    savedDuringCorrupt: alarm === 'CORRUPT',
    suspect,
    isFutureDated: isFuture(time),
    drop:
      left === null ? null : { keys: left, time: facts.time('dropped') ?? time, keptUntil: facts.time('kept_until') },
    lacksV2Keys: facts.has('v2'),
    ...(differing.length > 0 && { differingMembers: differing }),
    ...(restore && { restore: { request: restore[1] as RestoreRequest, sourceTime: timeOf(restore[2] ?? '') } }),
  }
}

function diskOf(facts: Fields): BackupDisk | undefined {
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

/** Lines `field=value`. The last line of a field counts, and a value that does not match its pattern is null. */
export class Fields {
  readonly #values = new Map<string, string>()

  constructor(text: string) {
    for (const line of text.split('\n')) {
      const at = line.indexOf('=')
      if (at > 0) this.#values.set(line.slice(0, at).trim(), line.slice(at + 1, at + 2000).trim())
    }
  }

  has(field: string): boolean {
    return (this.#values.get(field) ?? '') !== ''
  }

  matching(field: string, pattern: RegExp): string | null {
    const value = this.#values.get(field) ?? ''
    return pattern.test(value) ? value : null
  }

  /** With 15 digits, the sum of a few numbers is still exact. */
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
