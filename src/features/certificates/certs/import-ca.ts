import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { namesLeftOut, refuseUnfitCa } from '#desired/ca-limits.ts'
import { isSameCa, signedBy } from '#pki/certificate.ts'
import { readForeignCa, readForeignCrl, type CaSource } from '#pki/foreign/read-ca.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { withLocalSession } from '#session/local-session.ts'
import type { CommonOptions } from '#session/options.ts'
import { refuseImportBesideSigner } from '../signer/rotation.ts'
import { secretOption } from './options.ts'

export interface ImportOptions extends CommonOptions {
  caCert?: string
  caKey?: string
  p12?: string
  crl?: string
  passphrase?: string
}

/**
 * Imports another tool's CA with its key. It becomes the first CA of a new `pki/`, the renewed certificate of a known
 * CA, or the target of the next CA rotation.
 */
export function certsImportCa(options: ImportOptions): Promise<ExitCode> {
  return withLocalSession({ ...options, changes: 'certs import-ca' }, async (session) => {
    const { cluster, printNote, store } = session
    const source = sourceOf(options)
    refuseImportBesideSigner(cluster)
    const now = new Date()
    const file = 'p12' in source ? source.p12 : source.key
    const ca = await readForeignCa(source, now, async () =>
      secretOption(session, options.passphrase, { flag: '--passphrase', label: `passphrase of ${file}` }),
    )
    const { fingerprint } = ca.certificate
    const isKnown = store?.authorities.some(({ certificate }) => certificate.fingerprint === fingerprint) === true
    // Skip the check for a known CA, which the cluster may already use.
    if (!isKnown) refuseUnfitCa(cluster, ca.certificate, store?.flaws)
    const leftOut = namesLeftOut(cluster, ca.certificate)
    if (leftOut.length > 0)
      printNote(
        `the CA does not allow ${leftOut.join(', ')}: certificates of members omit these names, which etcd does not need`,
      )
    // A CA that is not self-signed is an intermediate one.
    if (!signedBy(ca.certificate, ca.certificate))
      printNote(
        `members and clients will trust "${ca.certificate.subject}" itself, but no other CA of "${ca.certificate.issuer}"`,
      )
    const revoked = options.crl === undefined ? [] : await readForeignCrl(options.crl, ca.certificate)
    const times = crlTimes(cluster, now)
    const subject = ca.certificate.subject
    if (store === undefined) {
      await session.state.importPki({ ca, revoked }, times)
      printNote(`${cluster.pki.dir}: imported the CA "${subject}"; ${suggest`up`} will issue certificates from it`)
      return exitCode.done
    }
    const previous = store.authorities.find(({ certificate }) => isSameCa(certificate, ca.certificate))?.certificate
    const generation = await store.importCa(ca)
    // If no member trusts this CA yet, its revoked certificates have no connections that a restart would have to end.
    const mark = store.trusted.includes(generation) ? {} : { neverAccepted: true as const }
    if (revoked.length > 0)
      await store.revoke(
        revoked.map((each) => ({ ...each, ...mark })),
        times,
      )
    if (previous !== undefined && previous.notAfter < ca.certificate.notAfter && store.trusted.includes(generation)) {
      const until = ca.certificate.notAfter.toISOString().slice(0, 10)
      // Members read the CA only when they start. If it has expired, a rolling restart fails: the running members would
      // reject the restarted one.
      const install =
        previous.notAfter <= now
          ? `The old certificate has expired, so restart all members together: ${suggest`stop`}, then ${suggest`up`}`
          : `All certificates stay valid. To install it on the hosts, one member at a time: ${suggest`up`}`
      printNote(`${cluster.pki.dir}: renewed the CA "${subject}" until ${until}. ${install}`)
      return exitCode.done
    }
    printNote(
      generation === store.generation
        ? `the cluster already uses the CA "${subject}"`
        : `${cluster.pki.dir}: imported the CA "${subject}"; to switch to it: ${suggest`rotate-certs --ca --to imported`}`,
    )
    return exitCode.done
  })
}

function sourceOf({ caCert: cert, caKey: key, p12 }: ImportOptions): CaSource {
  if (p12 !== undefined && cert === undefined && key === undefined) return { p12 }
  if (p12 === undefined && cert !== undefined && key !== undefined) return { cert, key }
  throw usageError(
    'name one CA: either --ca-cert FILE and --ca-key FILE, or --p12 FILE',
    cert !== undefined && p12 === undefined
      ? [
          'etcd-deploy signs the certificates of members itself, and needs the key of the CA for that',
          `if your company gives its key to no one, let its CA sign: set tls.signer (${manual('docs/signer.md')}); or import none: ${suggest`up`} creates a CA`,
        ]
      : [],
  )
}
