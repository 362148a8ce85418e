/** What other features may import from this one. */
export { currentStatus, type CurrentStatus } from './current.ts'
export { historyGrows } from './history.ts'
export type { ClusterStatus } from './model.ts'
export { exitCodeFor } from './evaluate.ts'
export { problemLines } from './text/status-text.ts'
