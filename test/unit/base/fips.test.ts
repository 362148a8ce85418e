import { createHash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Duplex } from 'node:stream'

import ssh2 from 'ssh2'
import { expect, test, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import { SumsOfStream } from '#binaries/checksums.ts'
import { readIdentities } from '#host/auth/identity.ts'
import type { Login } from '#host/auth/login.ts'
import { offer } from '#host/known-hosts/host-key-algorithms.ts'
import type { HostKeyCheck } from '#host/known-hosts/host-key.ts'
import { handshake } from '#host/ssh2/handshake.ts'
import type { SshTarget } from '#inventory/model.ts'
import { passwordFile } from '#login/passwords.ts'
import { shakeHands } from '#observe/network/tls-handshake.ts'
import { errorJson } from '#ui/errors.ts'
import { temporaryFolder } from '../pki/openssl.ts'

// What the FIPS provider of OpenSSL 3.5 lacks, and Ed25519, which earlier ones lack too.
vi.mock('node:crypto', async (original) => {
  const real = await original<typeof import('node:crypto')>()
  const forbidden = new Set(['blake2b512', 'md5', 'x25519', 'ed25519'])
  const reject = (): never => {
    throw Object.assign(new Error('digital envelope routines::unsupported'), { code: 'ERR_OSSL_EVP_UNSUPPORTED' })
  }
  return {
    ...real,
    getFips: () => 1,
    getHashes: () => real.getHashes().filter((name) => !forbidden.has(name)),
    createHash: (name: string) => (forbidden.has(name) ? reject() : real.createHash(name)),
    generateKeyPairSync: (type: 'ec', options: { namedCurve: string }) =>
      forbidden.has(type) ? reject() : real.generateKeyPairSync(type, options),
    scrypt: reject,
  }
})

/** Resolves with the first bytes that a client sends and that match. */
function peer(expected: RegExp, greeting = '') {
  const { promise: sent, resolve } = Promise.withResolvers<string>()
  const socket = new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      if (expected.test(chunk.toString('latin1'))) resolve(chunk.toString('latin1'))
      done()
    },
  })
  if (greeting !== '') socket.push(greeting)
  return { socket, sent }
}

test('binaries get only their SHA-256', () => {
  expect(new SumsOfStream().digest()).toEqual({ sha256: createHash('sha256').digest('hex') })
})

test('the file with the password of root is the same as from any other controller', async () => {
  const { scryptSync } = await vi.importActual<typeof import('node:crypto')>('node:crypto')
  const file = await passwordFile(new Secret('pässword'), 'prod')
  expect(Buffer.from(file.reveal()).toString()).toBe(
    `pässword\n${scryptSync('pässword', 'prod', 32).toString('hex')}\n`,
  )
})

test('SSH offers no Curve25519', async () => {
  const { socket, sent } = peer(/ecdh-sha2/, 'SSH-2.0-OpenSSH_9.2\r\n')
  const stop = new AbortController()
  const ways = { gaveUp: new Promise(() => {}), over() {} } as unknown as Login
  const ended = handshake(socket, 'deploy', { algorithms: offer([]) } as HostKeyCheck, ways, 'node1', '', stop.signal)
  expect(await sent).not.toContain('25519')
  stop.abort()
  await expect(ended).rejects.toThrow('aborted')
})

test('TLS offers only the curves of NIST', async () => {
  const { socket, sent } = peer(/./)
  const stop = new AbortController()
  const ended = shakeHands(socket, undefined, stop.signal)
  // The extension supported_groups, with P-256, P-384 and P-521.
  expect(Buffer.from(await sent, 'latin1').toString('hex')).toContain('000a00080006001700180019')
  stop.abort()
  await expect(ended).rejects.toThrow('aborted')
})

test.each([
  [ssh2.utils.generateKeyPairSync('ed25519').private, 'Ed25519'],
  [
    '-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n-----END RSA PRIVATE KEY-----',
    'MD5',
  ],
])('an SSH key that needs a forbidden algorithm is named with the reason', async (text, algorithm) => {
  const file = join(temporaryFolder(), 'key')
  writeFileSync(file, text)
  const identities = await readIdentities({ key: [file] } as unknown as SshTarget, [], () =>
    Promise.resolve(new Secret('')),
  )
  expect(identities).toMatchObject([{ kind: 'unusable', why: expect.stringMatching(`${algorithm}.*FIPS`) }])
})

test('any other rejection by OpenSSL is not reported as a bug', async () => {
  expect(
    errorJson(
      await Promise.resolve('md5')
        .then(createHash)
        .catch((error: unknown) => error),
    ).code,
  ).toBe('fips-forbids')
})
