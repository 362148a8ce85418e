/** What other features may import from this one. */
export { endMembers } from './down/end-members.ts'
export { readKnownSecrets } from './down/known-secrets.ts'
