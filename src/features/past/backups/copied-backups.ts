import { readFileSync, statSync } from 'node:fs'
import { basename, dirname } from 'node:path'

import { usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { nameProblem } from '#inventory/names.ts'
import type { BackupJson } from './backup-model.ts'
import { newestBackupsFirst } from './choose-backup.ts'
import { copyName, type Copies } from './copies.ts'
import { backupOf, FieldLines } from './parse-backups.ts'

/**
 * A backup in a directory of copies. `host` is the directory. Without an .info file, `clusterId` and `revision` are 0.
 */
export interface CopiedBackup extends BackupJson {
  /** The .db files with its name. Empty if only its .info file was found. */
  files: string[]
  /** The checksum at the end of its .db file, which tells it from a backup of another cluster with the same name. */
  sha256: string | null
  /** Whether its host also copied a journal. Undefined if its description does not tell. */
  hasJournal: boolean | undefined
}

/**
 * Pairs the .db and .info files in the directory by their names, and lists each backup once, the newest first. If
 * several clusters copy into the directory, returns only those of this one.
 */
export function copiedBackups(cluster: Cluster | Pick<Cluster, 'name'>, { directory, files }: Copies): CopiedBackup[] {
  const named = files.flatMap((path): NamedFile[] => {
    const { prefix, name, ending } = copyName.exec(basename(path))?.groups ?? {}
    return name === undefined ? [] : [{ path, prefix, name, isDatabase: ending === 'db' }]
  })
  const backups = [...Map.groupBy(named, ({ name }) => name)].flatMap(([rawName, namesakes]) =>
    pair(namesakes).flatMap(({ text, clusterId, owner = cluster.name, databases }) => {
      // Sanitize the name: a browser may have added " (1)", and a host any text.
      const name = rawName.replace(/[^\w.-]/g, '_').slice(0, 120)
      const described = { host: directory, clusterId, name, description: text }
      const backup = backupOf('nodes' in cluster ? cluster : undefined, described, Date.now())
      if (backup === undefined) return []
      const facts = new FieldLines(text ?? '')
      // Only a copied description has `cluster_id`. Without a journal, a host copies none, or one with `journal=no`.
      const hasJournal = facts.has('cluster_id') ? facts.sentence('journal') !== 'no' : undefined
      const sha256 = facts.matching('sha256', /^[0-9a-f]{64}$/)
      return [{ ...backup, files: databases.map(({ path }) => path), sha256, hasJournal, owner }]
    }),
  )
  const owners = new Set(backups.filter((backup) => backup.files.length > 0).map(({ owner }) => owner))
  if (owners.size > 1 && !owners.has(cluster.name))
    throw usageError(
      `${directory} has backups of the clusters ${[...owners].join(', ')}, but none of ${cluster.name}`,
      'give the cluster its old name in the inventory, or put the copies of one cluster into a directory of their own',
    )
  // A drill calls the cluster differently, so the only one counts under any name.
  const chosenOwner = owners.size === 1 ? [...owners][0] : cluster.name
  return newestBackupsFirst(backups.filter(({ owner }) => owner === chosenOwner)) as CopiedBackup[]
}

/** A host keeps its backups in a directory that is named after the cluster ID, and some programs keep that path. */
export function clusterIdInPath(file: string): string | undefined {
  return /^[0-9a-f]{8,16}$/.exec(basename(dirname(file)))?.[0]
}

/** `prefix` is the name of the cluster. A .db file may lack it: `cp {file}` leaves NAME.db and CLUSTER-NAME.info. */
interface NamedFile {
  path: string
  prefix: string | undefined
  name: string
  isDatabase: boolean
}

interface Description {
  text: string | undefined
  clusterId: string
  /** The name of the cluster that has saved the backup. */
  owner: string | undefined
}

/** Sorts files of one name into backups. There are several if the hosts of two clusters saved one in the same second. */
function pair(namesakes: readonly NamedFile[]): (Description & { databases: NamedFile[] })[] {
  const databases = namesakes.filter(({ isDatabase }) => isDatabase)
  // A host only appends to a description, so the longest copy is the latest.
  const descriptions = namesakes
    .flatMap((file) => (file.isDatabase ? [] : (readDescription(file) ?? [])))
    .toSorted((a, b) => a.text.length - b.text.length)
  const described = [...Map.groupBy(descriptions, ({ clusterId }) => clusterId)].map(([clusterId, copies]) => ({
    text: copies.map(({ text }) => text).join(''),
    clusterId,
    owner: copies.findLast(({ owner }) => owner !== undefined)?.owner,
    databases: databases.filter(({ prefix }) => copies.some((copy) => (prefix ?? copy.prefix) === copy.prefix)),
  }))
  const others = databases.filter((file) => !described.some((backup) => backup.databases.includes(file)))
  const undescribed = [...Map.groupBy(others, ({ prefix }) => prefix)].map(([prefix, ofPrefix]) => ({
    text: undefined,
    clusterId: '0',
    owner: validName(prefix),
    databases: ofPrefix,
  }))
  return [...described, ...undescribed]
}

/** Reads an .info file. Returns undefined for a truncated copy, or for an unrelated file with such a name. */
function readDescription({
  path,
  prefix,
}: NamedFile): (Description & { text: string; prefix: string | undefined }) | undefined {
  let whole: string
  try {
    whole = statSync(path).size > 65_536 ? '' : readFileSync(path, 'utf8').replace(/\r\n?/g, '\n')
  } catch {
    return undefined
  }
  // A last line without its end may be cut off in the middle of a value, unless that has its full length.
  const text = /\ncluster_id=[0-9a-f]{16}$/.test(whole) ? `${whole}\n` : whole.slice(0, whole.lastIndexOf('\n') + 1)
  const facts = new FieldLines(text)
  if (facts.number('revision') === null) return undefined
  const clusterId = facts.matching('cluster_id', /^[0-9a-f]{1,16}$/) ?? clusterIdInPath(path) ?? '0'
  return { text, prefix, clusterId, owner: validName(facts.sentence('cluster')) ?? validName(prefix) }
}

function validName(name: string | null | undefined): string | undefined {
  return typeof name === 'string' && nameProblem(name) === undefined ? name : undefined
}
