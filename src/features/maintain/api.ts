/** What other features may import from this one. */
export { noteOfRenewal } from './first-up.ts'
export { newestRecord } from './last-run.ts'
export type { MaintenanceStatus } from './status.ts'
