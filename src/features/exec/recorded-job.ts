import * as z from 'zod'

import type { OperationRecord } from '#engine/operation.ts'
import { argumentsReader } from '#session/operation/arguments.ts'
import type { RollingJob } from './rolling-job.ts'

export const rollingArgs = argumentsReader({
  /** Distinguishes the marks of this run on the hosts from those of an earlier run. */
  id: z.string(),
  words: z.array(z.string()),
  /** An unverified record from the hosts has this checksum instead of `words`. */
  wordsSha256: z.string(),
  sudo: z.boolean(),
  reboot: z.literal(['always', 'if-needed', 'never']),
  on: z.array(z.string()),
})

export function recordedJob(record: OperationRecord): RollingJob {
  const { words = [], sudo = false, reboot = 'never', on: selectedNodes = null } = rollingArgs(record)
  return { words, sudo, reboot, on: selectedNodes }
}
