import type { PkiStore } from '#pki/store.ts'
import { expectDone } from './run-events.ts'
import type { Site } from './site.ts'
import { openSiteStore } from './store.ts'

const dayMs = 86_400_000

/** Issues the same certificates again, valid for the given number of seconds. Returns when they expire. */
async function issueShortLived(store: PkiStore, seconds: number): Promise<number> {
  const notBefore = new Date(Date.now() - 300_000)
  const days = (300 + seconds) * (1000 / dayMs)
  const leaves = [...new Map(store.issued.map((each) => [`${each.name} ${each.kind}`, each])).values()].flatMap(
    ({ name, kind }) => store.leaf(name, kind) ?? [],
  )
  const issued = await store.issue(
    leaves.map(({ name, kind, certificate }) => {
      const { dnsNames, ipAddresses, name: subject } = certificate
      return { name, kind, dnsNames, ipAddresses, cn: subject.cn ?? name, subject: {}, key: 'ecdsa-p256', notBefore, days } // prettier-ignore
    }),
  )
  return Math.max(...issued.map(({ certificate }) => certificate.notAfter.getTime()))
}

/** Like `issueShortLived`, and installs them. `up` would replace them by long ones, but this renewal keeps valid ones. */
export async function installShortLived(site: Site, seconds: number): Promise<number> {
  const expiryMs = await issueShortLived(await openSiteStore(site), seconds)
  await expectDone(site.run(['rotate-certs', '--if-expiring', '0d']))
  return expiryMs
}
