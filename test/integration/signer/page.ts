import { companyCa } from '../../unit/pki/signer/company-ca.ts'
import type { Followed } from '../docs/follow.ts'
import type { Site } from '../support/site.ts'
import { signByHand } from './sign-by-hand.ts'

export const pageCa = companyCa('First')

/** by-hand.test.ts follows this page, and continues with its cluster. */
export function signer(site: Site): Record<string, Followed> {
  const signed = { before: () => signByHand(pageCa, site.folder) }
  return { 'docs/signer.md': { steps: { 'etcd-deploy certs accept answers/*': signed } } }
}
