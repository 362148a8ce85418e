import { suggestAsIs } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import { NewerFormat } from '#migrations/newer-format.ts'
import { migrateRecord } from '#migrations/operation-record.ts'
import { hostRecordRulesOf } from '../claim-rules.ts'
import { parseJson, hostValueSchemas as is } from './values.ts'

/**
 * Parses a host's operation record: the file that describes an unfinished command, so that any controller can resume
 * it. Root on the host could have forged it. So the result is marked as only `claimed`, has only checked values, and
 * its command for resuming (`finish`) is rebuilt from them.
 */
export function parseHostRecord(cluster: Cluster, text: string): OperationRecord {
  const value = text.length > maxCharacters ? undefined : parseJson(is.unchecked, text)
  try {
    return parseRecord(cluster, migrateRecord(value, 'the operation record'), 1) ?? unreadable
  } catch (error) {
    // A newer release has written the record. Do not throw, or one host could make every command fail. Each command
    // decides later whether the record blocks it.
    if (error instanceof NewerFormat) return { ...unreadable, isNewer: true }
    throw error
  }
}

const maxCharacters = 2 ** 20
/**
 * The deepest nesting of operation records. For example, a restore may replace a `member remove`, which suspends a
 * `change-ip`, which suspends a CA rotation.
 */
const maxLevels = 6

/**
 * Stands for a record that cannot be parsed. It still blocks other commands, as a newer release may have written it.
 */
const unreadable: OperationRecord = {
  name: 'unreadable',
  args: {},
  finish: '',
  since: '',
  controller: '',
  told: [],
  claimed: true,
}

/**
 * The record as a host stores it. `told` lists the stages at which the operation has paused and printed instructions.
 * `beneath` is the operation that this one has suspended, and `args.replaced` one that it has cancelled.
 */
const stored = is.object({
  name: is.matching(/^[a-z -]{1,40}$/),
  args: is.object({ replaced: is.unchecked.optional() }).loose().default({}),
  since: is.time.catch(''),
  controller: is.controller.catch(''),
  told: is.list(is.matching(/^[a-z][A-Za-z ]{0,80}$/)).catch([]),
  beneath: is.unchecked.optional(),
  // A record in `replaced` has this key instead of `beneath`.
  suspended: is.unchecked.optional(),
})

function parseRecord(cluster: Cluster, value: unknown, level: number): OperationRecord | undefined {
  const record = level > maxLevels ? undefined : stored.safeParse(value).data
  // Each operation declares the schema of its arguments, and how to write its command line from them.
  const rules = record && hostRecordRulesOf(record.name)
  const args = rules?.args(is, cluster).safeParse(record?.args).data
  if (record === undefined || rules === undefined || args === undefined) return undefined
  const nested = (inner: unknown) => (inner ? (parseRecord(cluster, inner, level + 1) ?? unreadable) : undefined)
  const suspended = nested(record.beneath ?? record.suspended)
  const replaced = nested(record.args.replaced)
  const claimedPause = record.told.at(-1)
  return {
    name: record.name,
    args: { ...args, ...(replaced && { replaced }) },
    finish: suggestAsIs`${rules.command(args)}`,
    since: record.since,
    controller: record.controller,
    // A host cannot prove that the user has read the instructions of a pause.
    told: [],
    ...(claimedPause !== undefined && { claimedPause }),
    ...(suspended && { suspended }),
    claimed: true,
  }
}
