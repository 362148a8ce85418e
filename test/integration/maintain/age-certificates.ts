import type { Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'

/** Replaces every certificate in `pki/` with one that has 100 of its 365 days left. */
export async function ageCertificates(site: Site): Promise<void> {
  const store = await openSiteStore(site)
  const newest = store.issued.filter(({ name, kind, serial }) => store.leaf(name, kind)?.serial === serial)
  const notBefore = new Date(Date.now() - 265 * 86_400_000)
  await store.issue(
    newest.map((leaf) => {
      const { name, dnsNames, ipAddresses } = store.load(leaf).certificate
      const { cn, ...subject } = name
      return {
        name: leaf.name,
        kind: leaf.kind,
        cn,
        subject,
        dnsNames,
        ipAddresses,
        key: 'ecdsa-p256',
        notBefore,
        days: 365,
      }
    }),
  )
}
