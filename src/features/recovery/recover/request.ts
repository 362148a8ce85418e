import { resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { copiesIn } from '#features/past/api.ts'
import { recoverName } from '../operation-names.ts'
import { namesOf } from '../restore/members.ts'
import { goneOption, namedDeadHosts, type RestoreOptions } from '../restore/options.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import type { Situation } from '../restore/situation.ts'
import { draftRecord } from '../restore/write-record.ts'
import { chosenPartition } from './chosen-partition.ts'
import { nothingToRecover } from './refusals.ts'
import type { SourceSearch } from './sources.ts'

export interface RecoverOptions extends RestoreOptions {
  from?: string
  clusterId?: string
  /** False after `--no-journal`. */
  journal?: boolean
}

/** What the user asks of `recover`. */
export interface RecoveryRequest {
  /** The operation record, still without the choice of data. */
  draft: OperationRecord
  /** The hosts in `--gone`. */
  named: string[]
  search: SourceSearch
}

/** Completes the options with those of the run that this one resumes (`earlier`). */
export async function recoveryRequest(situation: Situation, options: RecoverOptions): Promise<RecoveryRequest> {
  const { observed, store, clusterId, earlier, settled } = situation
  if (store === undefined || clusterId === undefined) throw nothingToRecover(situation, options)
  const from = options.from ?? earlier?.from
  // The ID of the cluster to choose, if `--from` is a directory with copies of the backups of several clusters.
  const ofCopies = options.clusterId ?? (from === earlier?.from ? earlier?.ofCopies : undefined)
  if (settled === undefined && ofCopies !== undefined && (from === undefined || copiesIn(resolve(from)) === undefined))
    throw usageError(
      '--cluster-id needs a directory of copies in --from',
      `for a backup on the hosts, give its name in --from; to see the names: ${suggest`backup list`}`,
    )
  const withoutJournal = options.journal === false || earlier?.withoutJournal
  const hasOldAuth = options.allowOldAuth ?? settled?.hasOldAuth
  const skipHashCheck = options.skipHashCheck === true
  // If the cluster has split in two, the hosts on the side that `--from` selects.
  const side = chosenPartition(situation, from)

  const commandWith = (deadHosts: readonly string[]): Suggestion =>
    words`recover ${goneOption(deadHosts)} ${withoutJournal === true && '--no-journal'} ${hasOldAuth === true && '--allow-old-auth'} ${options.allowOldLocks === true && '--allow-old-locks'}`
  const chosenId = ofCopies !== undefined && words`--cluster-id ${ofCopies}`
  const chosen = from !== undefined && words`--from ${from} ${skipHashCheck && '--skip-hash-check'} ${chosenId}`
  const deadNames = namesOf(situation.gone)
  const draft = await draftRecord(situation, {
    name: recoverName,
    finish: suggest`${commandWith(deadNames)} ${chosen}`,
    args: { from, ofCopies, withoutJournal, hasOldAuth, side },
  })
  const attempts = attemptsBefore(situation, draft)
  // Hosts that an earlier attempt has declared dead may still be in `--gone`. They are ignored instead of refused.
  const givenUp = namesOf(attempts.flatMap(({ gone }) => gone)).filter((name) => !deadNames.includes(name))
  const named = namedDeadHosts(options).filter((name) => !givenUp.includes(name))
  // Advice repeats only the hosts that the user has named, so that it does not skip the question about the others.
  const command = commandWith(named)
  const journal = withoutJournal !== true
  return {
    draft,
    named,
    search: { from, ofCopies, command, skipHashCheck, journal, observed, clusterId, attempts, side },
  }
}

/**
 * The records of the unfinished restores that this run resumes (`earlier`) or replaces. Only those count that restore
 * one member (`onHost`) for the others to join, as they may have left usable data on the hosts.
 */
function attemptsBefore({ earlier }: Situation, record: OperationRecord): Restoration[] {
  const { replaced } = restorationOf(record)
  return [earlier, replaced && restorationOf(replaced)].flatMap((each) => (each?.onHost ? [each] : []))
}
