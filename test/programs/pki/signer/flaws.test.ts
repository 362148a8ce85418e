import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import type { Signer } from '#inventory/model.ts'
import { bundleOf } from '#pki/certificate.ts'
import { encodeDer, sequence } from '#pki/encoding/der.ts'
import { keyPem } from '#pki/keys.ts'
import { createAdoptedPki } from '#pki/open.ts'
import { sansOf } from '#pki/sans.ts'
import { refuseUnfitAnswer } from '#pki/signer/check-answer.ts'
import { differsFromChain } from '#pki/signer/differs.ts'
import { requestedOf } from '#pki/signer/request.ts'
import type { PkiStore } from '#pki/store.ts'
import { craft, craftCa, extension, text, type Crafted, type Parts } from '../../../unit/pki/crafted.ts'
import { temporaryFile, temporaryFolder } from '../../../unit/pki/openssl.ts'
import { withExtensions } from '../../../unit/pki/signer/company-ca.ts'
import { admin, ownCa, reopened, server, signedStore, signerOf } from '../../../unit/pki/signer/signed-store.ts'

const onlyExample = {
  extensions: [extension('2.5.29.30', sequence(encodeDer(0xa0, sequence(text(0x82, 'example.com')))))],
}
const negative = { serial: 'f9' }
const criticalId = withExtensions('subjectKeyIdentifier=critical,hash')

/** The first CA signs, with OpenSSL. */
function signerWith([issuing, ...above]: [Crafted, ...Crafted[]], ...more: string[]): Signer {
  const ca = ['-CA', temporaryFile(issuing.certificate.pem), '-CAkey', temporaryFile(keyPem(issuing.key).reveal())]
  return signerOf({
    ca: temporaryFile(bundleOf([issuing, ...above].map(({ certificate }) => certificate))),
    signWith: ['openssl', 'x509', '-req', '-in', '{request}', ...ca, '-copy_extensions', 'copy', ...more],
  })
}

function below(parts: Parts, own: Parts = {}): [Crafted, Crafted] {
  const root = craftCa(parts)
  return [craftCa(own, root), root]
}

/** A store whose member has a certificate of this signer that no check has seen. */
function running(signer: Signer, ca: Crafted, parts: Parts = {}): Promise<PkiStore> {
  const { certificate, key } = craft(parts, ca)
  const adopted = {
    cas: [{ certificate: ca.certificate, key: undefined }],
    leaves: [{ name: 'node1', kind: 'server', certificate, key: keyPem(key) } as const],
    formed: { clusterId: '1', token: 't', formedAt: new Date().toISOString() },
  }
  return createAdoptedPki(join(temporaryFolder(), 'pki'), 'prod', ownCa, adopted, undefined, signer)
}

describe('a new cluster', () => {
  test.each<[string, [Crafted, Crafted], RegExp]>([
    ['an issuing CA that etcd cannot read', below({}, negative), /"CN=Issuing" has a negative serial number/],
    ['a root that etcdctl cannot read', below(negative), /"CN=Root" has a negative serial number/],
    ['names that the root forbids', below(onlyExample), /"CN=Root" does not allow node1, localhost/],
  ])('refuses %s before it makes a request', async (_, path, message) => {
    const store = await signedStore({ ...signerWith(path), signWith: ['false'] })
    await expect(store.issue([server])).rejects.toMatchObject({
      code: 'ca-unfit',
      message: expect.stringMatching(message),
    })
  })

  test('refuses a name that the signer adds and its root forbids', async () => {
    const store = await signedStore(
      signerWith(below(onlyExample), ...withExtensions('subjectAltName=DNS:a.example.com,DNS:b')),
    )
    const answered = expect.stringContaining('"CN=Root" does not allow b')
    await expect(store.issue([{ ...server, ...sansOf(['a.example.com']) }])).rejects.toMatchObject({ answered })
  })

  test('names an extension that an answer has twice, for which OpenSSL finds no issuer', () => {
    const [ca, keyId] = [craftCa(), extension('2.5.29.14', text(0x04, 'a'))]
    const check = { ...admin, requested: requestedOf({ ...admin, cn: 'app' }, []), ca, now: new Date() }
    const answer = craft({ extensions: [keyId, keyId] }, ca).certificate
    expect(() => refuseUnfitAnswer(answer, { ...check, isTaken: () => false, tolerates: () => false })).toThrow(
      expect.objectContaining({ answered: 'it has an extension twice' }),
    )
  })

  test('takes peer certificates that only the root forbids, as members trust the issuing CA itself', async () => {
    const store = await signedStore(signerWith(below(onlyExample)))
    await expect(store.issue([{ ...server, kind: 'peer' }])).resolves.toHaveLength(1)
  })

  test('follows the advice to leave out the root', async () => {
    const path = below(onlyExample)
    const store = await reopened(await signedStore(signerWith(path)), signerWith([path[0]]))
    expect(differsFromChain(store)).toBe(true)
    await expect(store.issue([server])).resolves.toHaveLength(1)
  })

  test('refuses a bad client certificate, also after good ones', async () => {
    const path = below({})
    const store = await signedStore(signerWith(path))
    await store.issue([server, admin])
    const later = await reopened(store, signerWith(path, ...criticalId))
    await expect(later.issue([{ ...admin, name: 'app', cn: 'app' }])).rejects.toMatchObject({
      code: 'signer-answer-unfit',
    })
  })
})

describe('a cluster that runs with a flaw gets new certificates', () => {
  test('of a CA with it, but none with another flaw', async () => {
    const path = below({}, negative)
    const store = await running(signerWith(path), path[0])
    expect(store.flaws).toContainEqual(expect.objectContaining({ flaw: 'has a negative serial number' }))
    await expect(store.issue([server, admin])).resolves.toHaveLength(2)
    const later = await reopened(store, signerWith(path, ...criticalId))
    await expect(later.issue([server])).rejects.toMatchObject({ code: 'signer-answer-unfit' })
  })

  test('of a profile with it', async () => {
    const path = below({})
    const store = await running(signerWith(path, '-set_serial', '-9'), path[0], negative)
    await expect(store.issue([admin])).resolves.toHaveLength(1)
  })

  test('with names that its root forbids', async () => {
    const path = below(onlyExample)
    const extensions = [extension('2.5.29.17', sequence(text(0x82, 'other')))]
    await expect((await running(signerWith(path), path[0], { extensions })).issue([server])).resolves.toHaveLength(1)
  })
})
