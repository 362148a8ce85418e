import { words } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hostRecordRules } from '#observe/claim-rules.ts'
import type { HostValueSchemas } from '#observe/parse/values.ts'
import { recoverName } from './operation-names.ts'
import { goneOption } from './restore/options.ts'

const timedName = /^\d{4}-\d\d-\d\dT[\w.:-]{1,200}$/
const backupName = /^[A-Za-z0-9][\w.:-]{0,210}$/

/**
 * The rules for the record of an unfinished restore that only the hosts have, and that is therefore not trusted: a
 * schema for its arguments, and the command that resumes it. It may name the chosen data only by its checksum or by its
 * place on a host. Paths on the controller and edits of the inventory are dropped.
 */
export function restorationRecordRules(name: string) {
  return hostRecordRules(argumentsOf, (args) => {
    const deadHostsOption = goneOption([...new Set(args.gone.map((each) => each.name))])
    if (name === recoverName) return words`recover ${deadHostsOption} --from ${sourceWord(args) ?? 'FILE'}`
    return words`${name.split(' ')} ${args.from ?? 'FILE'} ${deadHostsOption}`
  })
}

interface Chosen {
  survivors: readonly string[]
  source?: { label: string } | undefined
  onHost?: { host: string } | undefined
}

/** Returns the backup or node that has the recovery's data, or undefined if only a file on the controller has it. */
export function sourceWord({ survivors, source, onHost }: Chosen): string | undefined {
  // The label is free text, such as "backup NAME with the journal", or the name of a node.
  const parts = source?.label.split(/[ ,]/) ?? []
  const backup = parts.find((word, index) => (parts[index - 1] === 'backup' ? backupName : timedName).test(word))
  return backup ?? onHost?.host ?? parts.find((word) => survivors.includes(word))
}

function argumentsOf(is: HostValueSchemas, cluster: Cluster) {
  const data = is.object({
    label: is.matching(/^\w[\w ,.:-]{0,250}$/).catch('a file'),
    sha256: is.sha256.optional(),
    revision: is.count,
  })
  const file = is.object({
    host: is.name,
    path: is.matching(/^\/[^\p{C}]{1,1000}$/u),
    sizeBytes: is.count,
    inode: is.matching(/^\d{1,20}$/).optional(),
  })
  // One bit for each client's lock that stays, in hex.
  const bits = is.matching(/^[\da-f]+$/).optional()
  return is.object({
    clusterId: is.id.optional(),
    gone: is.list(is.object({ name: is.word, peer: is.place, client: is.place })).default([]),
    survivors: is.list(is.name).default([]),
    members: is.matching(/^(\w[\w.:/=,[\]-]{0,20000})?$/).default(''),
    sha256: is.sha256.optional(),
    from: is.matching(backupName).optional().catch(undefined),
    source: data.optional(),
    rescued: data.optional(),
    onHost: file.refine((each) => isClusterData(cluster, each)).optional(),
    oldUsers: is
      .object({
        databases: is.list(file.refine((each) => isClusterData(cluster, each))),
        // A host cannot make a restore leave authentication off.
        wasOn: is.literal(true).optional().catch(undefined),
      })
      .optional()
      .catch(undefined),
    locks: is
      .object({ current: bits, kept: bits, presentAt: is.count.optional(), timeMs: is.count.optional() })
      .refine(({ current, kept }) => (current ?? kept) !== undefined)
      .optional(),
    hasPatroni: is.literal(true).optional(),
    vaultWaitS: is.count.optional(),
    raise: is.count.optional(),
    hasNewCa: is.literal(true).optional(),
  })
}

/**
 * Accepts only a database or a backup of this cluster. Otherwise one host could make another host restore, and thereby
 * disclose, any other file.
 */
function isClusterData(cluster: Cluster, { host, path }: { host: string; path: string }): boolean {
  const isListed = cluster.nodes.some(({ name }) => name === host)
  const [, data] = /^(.*)\/member(?:\.[\w.-]+)?\/(?:snap\/db|upload-[\da-f]+\.db)$/.exec(path) ?? []
  // The directories of a host that has left the inventory are unknown, and no command reads its file.
  if (data !== undefined) return !isListed || data === clusterOn(cluster, host).paths.data
  const backups = cluster.backup?.directory ?? `/var/backups/${cluster.service.name}`
  const [, directory, name = ''] = /^(.*)\/[\da-f]{1,16}\/([^/]+)\.db$/.exec(path) ?? []
  return directory === backups && backupName.test(name)
}
