import { resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import { suggest, words } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { copiesIn } from '#features/past/api.ts'
import { deadHostsOption, type Choice, type Planning } from '../plan.ts'
import type { Situation } from '../restore/situation.ts'
import type { RecoverOptions } from './command.ts'
import type { SourceSearch } from './sources.ts'

/** All that the steps of `recover` know: the state, the operation record, and the hosts in `--gone` (`named`). */
export interface Recovery extends Planning, Pick<Choice, 'record' | 'named'> {
  search: SourceSearch
}

interface Request extends Pick<OperationRecord, 'args' | 'finish'> {
  wanted: Omit<SourceSearch, 'observed' | 'clusterId' | 'attempts' | 'side'>
}

/**
 * Completes the options with those of the run that this one resumes (`earlier`). Returns them as arguments for the
 * operation record, as the command line that resumes this run (`finish`), and as input for the search for data.
 */
export function recoveryRequest(situation: Situation, options: RecoverOptions): Request {
  // `settled` is the same record as `earlier`, but is set only once the choice of data is final.
  const { earlier, settled } = situation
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
  const oldAuth = hasOldAuth === true && '--allow-old-auth'
  const oldLocks = options.allowOldLocks === true && '--allow-old-locks'
  const command = words`recover ${deadHostsOption(situation)} ${withoutJournal === true && '--no-journal'} ${oldAuth} ${oldLocks}`
  const skipHashCheck = options.skipHashCheck === true
  const chosenId = ofCopies !== undefined && words`--cluster-id ${ofCopies}`
  const chosen = from !== undefined && words`--from ${from} ${skipHashCheck && '--skip-hash-check'} ${chosenId}`
  return {
    args: { from, ofCopies, withoutJournal, hasOldAuth },
    finish: suggest`${command} ${chosen}`,
    wanted: { from, ofCopies, command, skipHashCheck, journal: withoutJournal !== true },
  }
}
