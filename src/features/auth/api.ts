/** What other features may import from this one. */
export { clientLogin, type ClientLogin } from './client-login.ts'
export { checkNodeIsNoUser } from './member-users.ts'
export { changeLines } from './restored/changes.ts'
export { withUnreadHashes } from './restored/hashes.ts'
export {
  storeRestoredPasswords,
  noteRestoredAuth,
  passwordProblems,
  restoredUsers,
  wasRecordedOff,
  type RestoredUsers,
} from './restored/users.ts'
export { replacedPasswords } from './status/read.ts'
export type { AuthStatus } from './status/section.ts'
export { lacksTokenKey, managesTokens, takeTokenKey } from './tokens/token-key.ts'
export { authOptionsOf } from './users/inventory-value.ts'
export { memberForAuth, readAuth, readAuthOn, type CurrentAuth } from './users/read.ts'
export { oldPatroniCaveat } from './tokens/old-patroni.ts'
