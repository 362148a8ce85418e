import { clientUrls } from '../../../etcd/urls.ts'
import type { Cluster } from '../../../inventory/model.ts'
import type { BackupJson, ListedHost } from './backup-model.ts'

/** Parses the output of list-backups.sh. Descriptions of earlier releases lack some fields. */
export function parseBackups(cluster: Cluster, host: string, output: string, nowMs: number): ListedHost {
  const [head = '', ...descriptions] = output.split(/^(?=info=)/m)
  const facts = fieldsIn(head)
  const bytes = (field: string): number => 1024 * Number(facts.get(field))
  return {
    host,
    backups: descriptions.flatMap((text) => backupOf(cluster, host, fieldsIn(text), nowMs) ?? []),
    disk: {
      freeBytes: bytes('free'),
      reserveBytes: bytes('reserve'),
      databaseBytes: bytes('database'),
      isShared: facts.has('shared'),
      ...(facts.has('journal') && { journalBytes: bytes('journal') }),
    },
    failed: { backup: facts.get('backup'), test: facts.get('backup-test') },
  }
}

/** Clocks may differ by this much before a date counts as wrong. catalog.sh has the same limit. */
export const clockToleranceMs = 15 * 60_000

function backupOf(
  cluster: Cluster,
  host: string,
  facts: ReadonlyMap<string, string>,
  nowMs: number,
): BackupJson | undefined {
  const [, clusterId, name] = /\/([0-9a-f]+)\/([^/]+)\.info$/.exec(facts.get('info') ?? '') ?? []
  if (clusterId === undefined || name === undefined) return undefined
  const text = (field: string): string | null => facts.get(field) || null
  const number = (field: string): number | null => (/^\d+$/.test(text(field) ?? '') ? Number(text(field)) : null)
  const isFuture = (time: string | null): boolean => Date.parse(time ?? '') > nowMs + clockToleranceMs
  const time = (text('time') ?? name).replace(/T(\d\d)-(\d\d)-(\d\d)Z.*/, 'T$1:$2:$3Z')
  const from = text('from') ?? ''
  const suspect = text('suspect') ?? (text('failed') && `it has failed its test: ${text('failed')}`)
  // Without a hash, the test of an earlier release may have compared no keys.
  const tested = (text('all_keys') ?? text('hash')) === null ? null : text('tested')
  const left = number('dropped_to')
  return {
    name,
    host,
    clusterId,
    time,
    // Earlier releases recorded a revision that is too low if a compaction had removed the last deletions.
    revision: Math.max(number('revision') ?? 0, number('compacted') ?? 0),
    keys: number('keys'),
    sizeBytes: number('size') ?? 0,
    tested: suspect !== null || isFuture(tested) ? null : tested,
    copied: text('copied'),
    copyFailed: text('copied') === null && text('copy_failed') !== null,
    member: text('member') ?? cluster.nodes.find((node) => clientUrls(cluster, node).includes(from))?.name ?? from,
    comparedWith: text('compared'),
    notChecked: text('uncompared') ?? (text('alarm') === 'unknown' ? 'the alarms could not be read' : null),
    savedDuringCorrupt: text('alarm') === 'CORRUPT',
    suspect,
    isFutureDated: isFuture(time),
    drop: left === null ? null : { keys: left, time: text('dropped') ?? time, keptUntil: text('kept_until') },
    lacksV2Keys: text('v2') !== null,
  }
}

/** The last line of a field counts. */
function fieldsIn(text: string): Map<string, string> {
  return new Map([...text.matchAll(/^([^=\n]+)=(.*)$/gm)].map(([, field = '', value = '']) => [field, value]))
}
