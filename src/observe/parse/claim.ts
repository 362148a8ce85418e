import { suggestAsIs } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import { claimRulesOf } from '../claim-rules.ts'
import { parseJson, values as is } from './values.ts'

/** Parses the operation record of a host. The result has only checked values, and a command that is built from them. */
export function readClaim(cluster: Cluster, text: string): OperationRecord {
  const value = text.length > mostCharacters ? undefined : parseJson(is.unchecked, text)
  return claimOf(cluster, value, 1) ?? unreadable
}

const mostCharacters = 2 ** 20
/**
 * The deepest nesting of operation records. For example, a restore may replace a `member remove`, which suspends a
 * `change-ip`, which suspends a CA rotation.
 */
const mostLevels = 6

/** Such a record still blocks other commands: a newer release may have written it. */
const unreadable: OperationRecord = {
  name: 'unreadable',
  args: {},
  finish: '',
  since: '',
  controller: '',
  told: [],
  claimed: true,
}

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

function claimOf(cluster: Cluster, value: unknown, level: number): OperationRecord | undefined {
  const record = level > mostLevels ? undefined : stored.safeParse(value).data
  const rules = record && claimRulesOf(record.name)
  const args = rules?.args(is, cluster).safeParse(record?.args).data
  if (record === undefined || rules === undefined || args === undefined) return undefined
  const nested = (inner: unknown) => (inner ? (claimOf(cluster, inner, level + 1) ?? unreadable) : undefined)
  const [suspended, replaced] = [nested(record.beneath ?? record.suspended), nested(record.args.replaced)]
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
