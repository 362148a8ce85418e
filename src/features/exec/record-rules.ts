import { createHash } from 'node:crypto'

import { hostRecordRules } from '#observe/claim-rules.ts'
import { argumentsOf } from './rolling-job.ts'

/**
 * Validates an operation record that only the hosts have. Keeps only a checksum of its shell command, so that no code
 * can run or suggest a command that a host has supplied.
 */
export const rollingRecordRules = hostRecordRules(
  (is) =>
    is
      .object({
        id: is.matching(/^[\da-f-]{36}$/),
        words: is.matching(/^/).array().default([]),
        wordsSha256: is.sha256.optional(),
        sudo: is.flag,
        reboot: is.literal(['always', 'if-needed', 'never']),
        on: is
          .list(is.name)
          .refine((names) => names.length > 0)
          .nullable(),
      })
      .transform(({ words, ...job }) => ({ ...job, wordsSha256: job.wordsSha256 ?? commandChecksum(words) })),
  ({ wordsSha256, ...job }) => argumentsOf({ ...job, words: wordsSha256 === commandChecksum([]) ? [] : ['COMMAND'] }),
)

export function commandChecksum(words: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(words)).digest('hex')
}
