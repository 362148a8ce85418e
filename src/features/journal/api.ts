/** What other features may import from this one. */
export { allowedLagS } from './lag.ts'
export { journalInFiles } from './read/in-files.ts'
export type { Journal } from './read/journal.ts'
export { connectedHosts, openJournal, readSegments } from './read/on-hosts.ts'
export { reachFrom, restorableSpans, timeOfEnd, type RestorableSpan } from './read/spans.ts'
export { defaultTtlS, replayJournal, replaySeconds } from './replay.ts'
export { saveJournal } from './save-now.ts'
export type { JournalStatus } from './status.ts'
