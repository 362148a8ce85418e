import type { CertificateGroup } from './certificate-requests.ts'

/** What a feature adds to the desired state of every member. A member restarts if its environment changes. */
export interface Additions {
  /** Installed with the certificates, so they are on a host before its member starts. */
  keys: CertificateGroup[]
  environment: Record<string, string>
}
