import { readFileSync } from 'node:fs'

import { describe, expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import type { KeyPair } from '#pki/ca.ts'
import { readCertificate } from '#pki/certificate.ts'
import { rejectionsOf } from '#pki/checks/verify-leaf.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { sansOf } from '#pki/sans.ts'
import { ecKey, opensslCa } from '../../../unit/pki/foreign-material.ts'
import { openssl, temporaryFile } from '../../../unit/pki/openssl.ts'
import { leafRequest, sampleCa } from '../../../unit/pki/samples.ts'

const basics = ['-addext', 'basicConstraints=critical,CA:TRUE', '-addext', 'keyUsage=critical,keyCertSign,cRLSign']

function caWith(...extensions: string[]): KeyPair {
  const { cert, key } = opensslCa(...ecKey, ...basics, ...extensions.flatMap((each) => ['-addext', each]))
  return { certificate: readCertificate(readFileSync(cert)), key: new Secret(readFileSync(key, 'utf8')) }
}

/** The verifier of Go 1.26 gives the same result in each case. */
describe('a certificate that names node1.example.com and 10.0.0.1', () => {
  test.each<[string, string[], RegExp | undefined]>([
    ['a CA without restrictions', [], undefined],
    ['its domain is permitted', ['nameConstraints=critical,permitted;DNS:example.com'], undefined],
    ['its domain is permitted with a leading dot', ['nameConstraints=permitted;DNS:.example.com'], undefined],
    ['another domain is permitted', ['nameConstraints=permitted;DNS:ample.com'], /does not allow node1\.example\.com/],
    ['its domain is excluded', ['nameConstraints=excluded;DNS:com'], /does not allow node1\.example\.com$/],
    ['its network is permitted', ['nameConstraints=permitted;IP:10.0.0.0/255.0.0.0'], undefined],
    ['another network is permitted', ['nameConstraints=permitted;IP:10.1.0.0/255.255.0.0'], /allow 10\.0\.0\.1 \(it permits 10\.1\.0\.0\/16\)/], // prettier-ignore
    ['only IPv6 is permitted', ['nameConstraints=permitted;IP:::/::'], /does not allow 10\.0\.0\.1/],
    ['its address is excluded', ['nameConstraints=excluded;IP:10.0.0.1/255.255.255.255'], /does not allow 10\.0\.0\.1/],
    ['email addresses and URIs are restricted', ['nameConstraints=critical,permitted;email:example.com,excluded;URI:.com'], undefined], // prettier-ignore
    ['a domain ends with a dot', ['nameConstraints=permitted;DNS:example.com.'], /cannot read: "example\.com\."/],
    ['a mask has gaps', ['nameConstraints=permitted;IP:10.0.0.0/255.0.255.0'], /cannot read: "10\.0\.0\.0\/255\.0\.255\.0"/], // prettier-ignore
    ['an email domain begins with an at sign', ['nameConstraints=excluded;email:@example.com'], /cannot read: "@/],
    ['an email address is excluded', ['nameConstraints=excluded;email:ana@example.com'], undefined],
    ['a URI constraint is an address', ['nameConstraints=excluded;URI:10.1.1.1'], /cannot read: "10\.1\.1\.1"/],
    ['directory names are restricted, and must be', ['nameConstraints=critical,permitted;dirName:dn'], /restricts names of a kind/], // prettier-ignore
    ['only servers may be certified', ['extendedKeyUsage=serverAuth'], /its extended key usage lacks clientAuth/],
    ['any usage may be certified', ['extendedKeyUsage=anyExtendedKeyUsage'], undefined],
    ['an unknown extension', ['1.2.3.4=DER:0500'], undefined],
    ['an unknown critical extension', ['1.2.3.4=critical,DER:0500'], /critical extension .*: 1\.2\.3\.4$/],
  ])('%s', async (_, extensions, expected) => {
    const ca = caWith(...extensions)
    const made = makeLeaf(ca, leafRequest(sansOf(['node1.example.com', '10.0.0.1'])))
    if (expected === undefined) return expect(rejectionsOf((await made).certificate, [ca.certificate])).toEqual([])
    await expect(made).rejects.toMatchObject({ exitCode: 3, answered: expect.stringMatching(expected) as string })
  })
})

test.each([
  ['policyConstraints', 'policyConstraints=critical,requireExplicitPolicy:0'],
  ['inhibitAnyPolicy', 'inhibitAnyPolicy=critical,0'],
])('a CA with a critical %s, which Go accepts since 1.24, can still sign for its cluster', async (name, extension) => {
  const ca = caWith(extension)
  const { certificate } = await makeLeaf(ca, leafRequest())
  expect(rejectionsOf(certificate, [ca.certificate])).toEqual([
    {
      flaw: expect.stringContaining(name) as string,
      reason: expect.stringMatching(`some releases of etcd reject: ${name}$`) as string,
    },
  ])
})

test('a client of a CA with name constraints has an alternative name, without which Go before 1.15 rejects it', async () => {
  const ca = caWith('nameConstraints=critical,permitted;DNS:example.com')
  const request = leafRequest({ kind: 'client', cn: 'root', subject: { organization: 'A, B' }, ...sansOf([]) })
  const { certificate } = await makeLeaf(ca, request)
  expect(rejectionsOf(certificate, [ca.certificate])).toEqual([])
  expect(openssl('x509', '-in', temporaryFile(certificate.pem), '-noout', '-ext', 'subjectAltName')).toMatch(
    /DirName:\/O=A, B\/CN=root$/m,
  )
  // A host name would have to match the address from which the client connects.
  expect([...certificate.dnsNames, ...certificate.ipAddresses]).toEqual([])
  const without = await makeLeaf(await sampleCa(), request)
  expect(rejectionsOf(without.certificate, [ca.certificate]).at(-1)?.reason).toMatch(/has no alternative names$/)
})

describe('a chain', () => {
  test('is rejected if a certificate is signed with SHA-1', () => {
    const { cert, key } = opensslCa('-newkey', 'rsa:2048', ...basics)
    const [request, leafKey, leaf] = [temporaryFile(''), temporaryFile(''), temporaryFile('')]
    openssl('req', '-newkey', 'rsa:2048', '-noenc', '-subj', '/CN=node1', '-keyout', leafKey, '-out', request)
    openssl('x509', '-req', '-sha1', '-in', request, '-CA', cert, '-CAkey', key, '-set_serial', '7', '-out', leaf)
    const found = rejectionsOf(readCertificate(readFileSync(leaf)), [readCertificate(readFileSync(cert))])
    expect(found).toEqual([{ reason: '"CN=node1" is signed with SHA-1, which Go rejects' }])
  })
})
