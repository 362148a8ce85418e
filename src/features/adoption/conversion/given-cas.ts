import { refusedError, usageError } from '#base/errors.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import type { KeyPair } from '#pki/ca.ts'
import { isSameCa, type Certificate } from '#pki/certificate.ts'
import { chainProblems } from '#pki/checks/verify-leaf.ts'
import { readForeignCa } from '#pki/foreign/read-ca.ts'
import { issuingCaOf } from '#pki/signer/issuing-ca.ts'
import { readCertificateFile } from '#pki/signer/read-file.ts'
import { flawProblems } from '#preflight/certificates/ca-flaws.ts'
import type { AdoptedCa } from '../survey/found-cas.ts'

/**
 * The files with which the user of `adopt --convert` gives the CA of the members, and that of the peers if it differs.
 */
export interface CaOptions {
  caCert?: string
  caKey?: string
  peerCaCert?: string
  peerCaKey?: string
}

/**
 * Refuses a key without its certificate, and with `needsKey` also a certificate without its key. A certificate alone is
 * accepted only for rebuilding a lost `pki/` from the hosts.
 */
export function refuseKeyWithoutCertificate(options: CaOptions, { needsKey }: { needsKey: boolean }): void {
  for (const { flag, cert, key } of filesOf(options)) {
    const lacksCertificate = cert === undefined && key !== undefined
    const lacksKey = cert !== undefined && key === undefined && needsKey
    if (lacksCertificate || lacksKey) throw usageError(`${flag}-cert and ${flag}-key belong together`)
  }
}

/** Reads the CAs that the user has given with both a certificate and a key. */
export function readProvidedCas(options: CaOptions): Promise<KeyPair[]> {
  return Promise.all(
    filesOf(options).flatMap(({ cert, key }) => {
      if (cert === undefined || key === undefined) return []
      const noPassphrase = (): Promise<never> => Promise.reject(usageError(`${key} is encrypted: decrypt it first`))
      return [readForeignCa({ cert, key }, new Date(), noPassphrase)]
    }),
  )
}

/** Reads the CAs that the user has named without a key. */
export function namedCas(options: CaOptions): Certificate[] {
  return filesOf(options).flatMap(({ cert, key }) =>
    cert !== undefined && key === undefined ? readCertificateFile(cert) : [],
  )
}

/** Throws if the user has given a CA that is not one of the members' CAs. */
export function refuseOtherCas(
  userCas: readonly KeyPair[],
  memberCas: readonly Pick<AdoptedCa, 'certificate'>[],
): void {
  const isMemberCa = ({ certificate }: KeyPair): boolean =>
    memberCas.some((ca) => isSameCa(ca.certificate, certificate))
  if (memberCas.length === 0 || userCas.every(isMemberCa)) return
  const subjects = memberCas.map(({ certificate }) => `"${certificate.subject}"`).join(' or ')
  throw refusedError({ message: `the key does not belong to ${subjects}, the CA of the members` })
}

/**
 * Checks that etcd can use the members' CAs. If the key of one is lost, the converted members will also trust the
 * external CA of `tls.signer`. That CA is then checked too, because a CA that etcd cannot read would stop the members.
 */
export function checkAdoptedCas({ pki: { signer } }: Cluster, memberCas: readonly AdoptedCa[]): Problem[] {
  const flaws = memberCas.flatMap(({ certificate }) => chainProblems([certificate], []))
  // A key is lost if it is neither on a host (`at`) nor from the user (`given`).
  const addsSignerCa = signer !== undefined && memberCas.some(({ at, given }) => (at ?? given) === undefined)
  // Leave out the problems that the members' CAs have too, so that none is reported twice.
  const unfit = (addsSignerCa ? chainProblems([issuingCaOf(signer).certificate], []) : []).filter(
    ({ reason, flaw }) => !flaws.some((each) => (flaw === undefined ? each.reason === reason : each.flaw === flaw)),
  )
  return [
    ...flawProblems(flaws),
    ...unfit.flatMap(({ reason }) =>
      refusal({ code: 'ca-unfit', message: reason, next: 'set tls.signer.ca to another CA' }),
    ),
  ]
}

function filesOf({ caCert, caKey, peerCaCert, peerCaKey }: CaOptions) {
  return [
    { flag: '--ca', cert: caCert, key: caKey },
    { flag: '--peer-ca', cert: peerCaCert, key: peerCaKey },
  ]
}
