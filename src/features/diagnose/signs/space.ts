import { bytesText } from '#ui/units.ts'
import type { DiagnosisFacts } from '../facts.ts'
import type { Metrics } from '../recording.ts'

export const walFileBytes = 64e6

export function diskSpaceText(
  { recording }: DiagnosisFacts,
  { sizeBytes, inUseBytes, quotaBytes }: Metrics['figures'],
): string {
  const quota = quotaBytes > 0 ? `; the quota is ${bytesText(quotaBytes)}` : ''
  const alarm = recording.isOutOfSpace ? ', and the alarm NOSPACE rejects all writes' : ''
  return `the database has ${bytesText(sizeBytes)}, of which ${bytesText(inUseBytes)} are in use${quota}${alarm}`
}
