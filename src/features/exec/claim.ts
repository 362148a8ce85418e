import { createHash } from 'node:crypto'

import { claimRules } from '#observe/claim-rules.ts'
import { argumentsOf } from './rolling-job.ts'

/** Keeps only a checksum of the command, so that no code can run or suggest the words of a host. */
export const rollingClaim = claimRules(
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
      .transform(({ words, ...job }) => ({ ...job, wordsSha256: job.wordsSha256 ?? checksumOf(words) })),
  ({ wordsSha256, ...job }) => argumentsOf({ ...job, words: wordsSha256 === checksumOf([]) ? [] : ['COMMAND'] }),
)

export function checksumOf(words: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(words)).digest('hex')
}
