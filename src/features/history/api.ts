/** What other features may import from this one. */
export { readHistories } from './command.ts'
export { mergeHistories } from './merge.ts'
export { recordingAccess, withRecordedSession } from './without-lock.ts'
