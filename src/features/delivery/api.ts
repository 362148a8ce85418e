/** What other features may import from this one. */
export { deliver, refuseUndeliverableIfNeeded } from './if-needed.ts'
export { excusedMachines, type DeliveryOptions } from './options.ts'
export type { DeliveryStatus } from './status.ts'
