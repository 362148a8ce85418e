/** What other features may import from this one. */
export { confirmOverwrite, issueClient, writeClientFiles } from './issue-client.ts'
export { checkPeerIsolation, isPeerIsolationDue, preparePeerIsolation } from './peers/isolate.ts'
export { connectedClients } from './connected-clients.ts'
export { provePeerIsolation } from './peers/verify.ts'
export type { CertificateRequestStatus } from './signer/status.ts'
export { dueForRenewal } from './rotate/expiring.ts'
export { renewDue } from './rotate/renew.ts'
export type { CertificateDue } from './status.ts'
