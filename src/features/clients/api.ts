/** What other features may import from this one. */
export type { ClientCertificateStatus } from './status/client-certificates.ts'
