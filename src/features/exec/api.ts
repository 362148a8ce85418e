/** What other features may import from this one. */
export { findLog } from './logs/command.ts'
