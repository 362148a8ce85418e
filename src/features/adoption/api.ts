/** What other features may import from this one. */
export { duringAdoption, type ConfirmUnmanaged } from './during-adoption.ts'
export { confirmReplacement } from './replacement.ts'
