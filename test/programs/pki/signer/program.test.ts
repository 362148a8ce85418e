import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import type { Signer } from '#inventory/model.ts'
import { matchesKey } from '#pki/certificate.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import { differsFromSigner } from '#pki/signer/differs.ts'
import { advanceWhen, stopClock } from '../../../clock.ts'
import { isInstalled } from '../../../installed.ts'
import { notBefore } from '../../../unit/pki/samples.ts'
import { companyCa, withExtensions } from '../../../unit/pki/signer/company-ca.ts'
import { admin, reopened, server, signedStore, signerOf } from '../../../unit/pki/signer/signed-store.ts'

const ca = companyCa()
const signer = signerOf({ ca: ca.chain, signWith: ca.signWith() })
const nextCa = { from: 'new', key: 'ecdsa-p256', subject: {}, years: 10, notBefore } as const

describe('a program that signs', () => {
  test.each([
    ['prints the certificate', ca.signWith()],
    ['writes DER to {certificate}', ca.signWith('-outform', 'DER', '-out', '{certificate}')],
    [
      'reads stdin, and prints its chain first',
      [
        'sh',
        '-c',
        `cat ${ca.chain}; "$@"`,
        '-',
        ...ca.signWith().filter((word) => !['-in', '{request}'].includes(word)),
      ],
    ],
  ])('%s', async (_, signWith) => {
    const store = await signedStore({ ...signer, signWith })
    const [leaf] = await store.issue([server])
    expect(leaf && matchesKey(leaf.certificate, leaf.key)).toBe(true)
    expect((await reopened(store, undefined)).leaf('node1', 'server')?.certificate).toMatchObject({
      issuer: 'O=Example, CN=Example Issuing CA',
      dnsNames: server.dnsNames,
      ipAddresses: server.ipAddresses,
      usages: ['serverAuth', 'clientAuth'],
    })
  })

  test('gets use, name and days as single arguments, in the directory of the inventory', async () => {
    const signWith = ['sh', '-c', 'echo "$1" >got; shift; "$@"', '-', '{use}/{name}/{days}', ...ca.signWith()]
    await (await signedStore({ ...signer, signWith })).issue([{ ...admin, name: 'a $b {use}', key: 'rsa-2048' }])
    expect(readFileSync(join(signer.folder, 'got'), 'utf8')).toBe('client/a $b {use}/365\n')
  })

  const unfit = 'signer-answer-unfit'
  const other = companyCa('Other')
  test.each<[string, string[], string, RegExp]>([
    [
      'drops names',
      ca.signWith(...withExtensions('subjectAltName=DNS:node1')),
      unfit,
      /not name localhost, 127.0.0.1, ::1[^]*copy all DNS names/,
    ],
    [
      'omits clientAuth',
      ca.signWith(...withExtensions('extendedKeyUsage=serverAuth')),
      unfit,
      /add clientAuth to the signer's profile/,
    ],
    [
      'makes a CA',
      ca.signWith(...withExtensions('basicConstraints=CA:TRUE', 'keyUsage=keyCertSign')),
      unfit,
      /CA:FALSE/,
    ],
    [
      'adds a critical extension',
      ca.signWith(...withExtensions('1.2.3.4=critical,ASN1:NULL')),
      unfit,
      /remove the extension 1.2.3.4/,
    ],
    ['uses SHA-1', ca.signWith('-sha1'), unfit, /signed with SHA-1/],
    ['uses SHA-224', ca.signWith('-sha224'), unfit, /signed with SHA-224[^]*use SHA-256/],
    ['chooses a negative serial number', ca.signWith('-set_serial', '-7'), unfit, /it has a negative serial number/],
    [
      'marks a key identifier as critical',
      ca.signWith(...withExtensions('subjectKeyIdentifier=critical,hash')),
      unfit,
      /subjectKeyIdentifier/,
    ],
    ['appends the name root', ca.signWith('-subj', '/CN=node1/CN=root'), unfit, /"node1, root" instead of "node1"/],
    ['gives a member the name root', ca.signWith('-subj', '/CN=root'), unfit, /"root" instead of "node1"/],
    ['signs for no time', ca.signWith('-days', '0'), unfit, /it expired on/],
    ['is another CA', other.signWith(), unfit, /signed by "O=Other[^]*set tls.signer.ca/],
    ['answers for another key', ['cat', ca.issuing], unfit, /no certificate for the key[^]*use sign instead of issue/],
    ['prints rubbish', ['echo', '<html>Log in</html>'], 'signer-failed', /returned no certificate[^]*Log in/],
    ['prints a key', ['cat', other.key], 'signer-failed', /contains a private key, and is not shown/],
    ['prints without end', ['yes'], 'signer-failed', /more than 1 MiB/],
    ['fails', ['sh', '-c', 'echo sealed >&2; exit 2'], 'signer-failed', /exit code 2[^]*sealed/],
    ['does not exist', ['./sign.sh'], 'signer-failed', /could not be started[^]*ENOENT/],
  ])('and %s gets a message, and nothing is stored', async (_, signWith, code, text) => {
    const store = await signedStore({ ...signer, signWith })
    const error = await store.issue([server]).then(
      () => undefined,
      (thrown: unknown) => thrown as Record<string, unknown>,
    )
    expect(error).toMatchObject({ code })
    expect(['message', 'answered', 'next'].map((key) => error?.[key]).join('\n')).toMatch(text)
    expect(readdirSync(store.folder)).toEqual(['1'])
  })

  test('must keep the common name of a client, but may change that of a server', async () => {
    const store = await signedStore({ ...signer, signWith: ca.signWith('-subj', '/CN=other') })
    await expect(store.issue([admin])).rejects.toMatchObject({
      answered: 'its common name is "other" instead of "root"',
    })
    await expect(store.issue([server])).resolves.toHaveLength(1)
  })

  test('must not repeat a serial number, as one revocation would affect both certificates', async () => {
    const store = await signedStore({ ...signer, signWith: ca.signWith('-set_serial', '7') })
    await expect(store.issue([server, admin])).rejects.toMatchObject({
      next: ['let the signer choose random serial numbers'],
    })
  })

  test.skipIf(!isInstalled('ps'))('and hangs is killed with its children', async () => {
    const signWith = ['sh', '-c', 'sleep 600 & echo $! >child; touch began; wait']
    const store = await signedStore({ ...signer, signWith, timeoutMs: 2000 })
    stopClock()
    void advanceWhen(() => existsSync(join(signer.folder, 'began')), 2000)
    await expect(store.issue([server])).rejects.toThrow('did not finish within 2 s')
    const ps = ['-o', 'stat=', '-p', readFileSync(join(signer.folder, 'child'), 'utf8').trim()]
    // Without an init process, a killed orphan stays a zombie.
    await expect.poll(() => spawnSync('ps', ps, { encoding: 'utf8' }).stdout).toMatch(/^\s*(Z|$)/)
  })

  test('is not asked again for what it has signed ahead', async () => {
    const store = await signedStore(signer)
    await store.signAhead([server])
    const later = await reopened(store, { ...signer, signWith: ['false'] })
    await later.issue([server])
    expect(later.signing.pending).toEqual([])
    await expect(later.issue([server])).rejects.toMatchObject({ code: 'signer-failed' })
  })
})

describe('a store with a signer', () => {
  test('lets members trust the issuing CA alone, and gives clients its root too', async () => {
    const store = await reopened(await signedStore(signer), undefined)
    expect(
      new Set(
        Object.values(store.trust())
          .flat()
          .map(({ name }) => name.cn),
      ),
    ).toEqual(new Set(['Example Issuing CA']))
    expect(store.clientTrust().map(({ name }) => name.cn)).toEqual(['Example Issuing CA', 'Example Root'])
  })

  test("with for: ['server'] signs peers and clients itself, and needs no clientAuth", async () => {
    const signWith = ca.signWith(...withExtensions('extendedKeyUsage=serverAuth'))
    const store = await signedStore({ ...signer, signWith, for: ['server'] })
    const leaves = await store.issue([server, { ...server, kind: 'peer' }, admin])
    expect(leaves.map(({ certificate }) => certificate.issuer)).toEqual([
      'O=Example, CN=Example Issuing CA',
      'CN=etcd CA prod 1',
      'CN=etcd CA prod 1',
    ])
  })

  test('revokes without the signer', async () => {
    const store = await reopened(await signedStore(signer), undefined)
    const revoked = { serial: 'AB', revokedAt: notBefore.toISOString(), reason: 'unspecified' } as const
    await store.revoke([revoked], { thisUpdate: notBefore, nextUpdate: new Date() })
    expect(readCrl(store.crl()).revoked).toMatchObject([{ serial: 'AB' }])
  })

  test.each<[string, Signer | undefined, boolean]>([
    ['the same CA without its chain', { ...signer, ca: ca.issuing }, false],
    ['no signer', undefined, true],
    ['other kinds', { ...signer, for: ['server'] }, true],
    ['its root', { ...signer, ca: ca.root }, true],
  ])('compares itself with an inventory that has %s', async (_, named, differs) => {
    expect(differsFromSigner(await reopened(await signedStore(signer), named))).toBe(differs)
  })

  test('refuses to sign once the inventory has no signer, and a rotation leads to one CA of our own', async () => {
    const store = await reopened(await signedStore(signer), undefined)
    await expect(store.issue([server])).rejects.toMatchObject({ code: 'signer-differs', exitCode: 3 })
    const next = await store.beginCa(nextCa)
    expect(store.cas(next).map(({ subject }) => subject)).toEqual(['CN=etcd CA prod 2'])
    expect(store.signing.adviceOnOtherCa).toMatch(/rotate-certs --ca --continue$/)
  })
})
