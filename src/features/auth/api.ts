/** What other features may import from this one. */
export { clientLogin, type ClientLogin } from './client-login.ts'
export { replacedPasswords } from './status/read.ts'
export type { AuthStatus } from './status/section.ts'
export { authOptionsOf } from './users/inventory-value.ts'
export { readAuth, type FoundAuth } from './users/read.ts'
