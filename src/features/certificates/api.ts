/** What other features may import from this one. */
export { confirmOverwrite, issueClient, writeClientFiles } from './issue-client.ts'
export type { CertificateDue } from './status.ts'
