/** What other features may import from this one. */
export { readLog } from './logs/command.ts'
