import { generateKeyPairSync } from 'node:crypto'
import { mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeAll, describe, expect, it } from 'vitest'

import { Secret } from '#base/secret.ts'
import { attempts } from '#host/attempts.ts'
import { readIdentities } from '#host/auth/identity.ts'
import { readOffers } from '#host/auth/key-offers.ts'
import type { LoginMeans } from '#host/auth/login-methods.ts'
import { login } from '#host/auth/login.ts'
import type { RevealSecret, SecretSource, SshTarget } from '#inventory/model.ts'
import { ed25519Pair } from '../../../instruments/ed25519-pair.ts'
import { sshTarget } from '../target.ts'

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keys-'))
  const encryption = { passphrase: 'sesame', cipher: 'aes256-ctr', rounds: 4 }
  const plain = ed25519Pair()
  await writeFile(join(folder, 'plain'), plain.private)
  await writeFile(join(folder, 'plain.pub'), plain.public)
  await writeFile(join(folder, 'plain-cert.pub'), 'ssh-ed25519-cert-v01@openssh.com AAAA')
  await writeFile(join(folder, 'encrypted'), ed25519Pair('', encryption).private)
  const pem = { type: 'pkcs1', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'sesame' } as const
  const spki = { type: 'spki', format: 'pem' } as const
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048, privateKeyEncoding: pem, publicKeyEncoding: spki })
  await writeFile(join(folder, 'encrypted-pem'), rsa.privateKey)
  await writeFile(join(folder, 'fido'), openSshKey('sk-ssh-ed25519@openssh.com'))
  await writeFile(join(folder, 'key.ppk'), 'PuTTY-User-Key-File-3: ssh-ed25519\nEncryption: none\n')
  const pkcs8 = { type: 'pkcs8', format: 'pem' } as const
  const ec = generateKeyPairSync('ec', { namedCurve: 'P-256', privateKeyEncoding: pkcs8, publicKeyEncoding: spki })
  await writeFile(join(folder, 'pkcs8'), ec.privateKey)
  await writeFile(join(folder, 'text'), 'not a key\n')
})

/** The header of an OpenSSH private key with this type. ssh-keygen cannot create `sk-` keys without a device. */
function openSshKey(type: string): string {
  const field = (text: Buffer | string): Buffer => {
    const bytes = Buffer.from(text)
    const length = Buffer.alloc(4)
    length.writeUInt32BE(bytes.length)
    return Buffer.concat([length, bytes])
  }
  const head = [Buffer.from('openssh-key-v1\0'), field('none'), field('none'), field(''), Buffer.from([0, 0, 0, 1])]
  const bytes = Buffer.concat([...head, field(field(type)), field('')])
  return `-----BEGIN OPENSSH PRIVATE KEY-----\n${bytes.toString('base64')}\n-----END OPENSSH PRIVATE KEY-----\n`
}

function target(names: string[], more: Partial<SshTarget> = {}): SshTarget {
  return sshTarget({ host: '10.0.0.1', key: names.map((name) => join(folder, name)), ...more })
}

const reveal = async (source: SecretSource) => new Secret(source.from === 'env' ? source.name : '')
async function means(wanted: SshTarget, revealSecret: RevealSecret): Promise<LoginMeans> {
  const keys = await readOffers(wanted, revealSecret)
  const { tries, past } = attempts()
  return { name: 'node1', keys, reveal: revealSecret, tries, past: past.of('node1', wanted), askPerson: undefined }
}

const never = async (): Promise<never> => {
  throw new Error('no secret must be requested')
}
const sesame: SecretSource = { from: 'env', name: 'sesame' }

describe('key files', () => {
  it('are read in the configured order, and a passphrase is requested only if a key needs one', async () => {
    const names = ['plain', 'encrypted', 'encrypted-pem']
    const identities = await readIdentities(target(names, { passphrase: sesame }), [], reveal)
    expect(identities.map(({ kind, file }) => [kind, file])).toEqual(names.map((name) => ['key', join(folder, name)]))
    expect(await readIdentities(target(['plain'], { passphrase: sesame }), [], never)).toMatchObject([{ kind: 'key' }])
  })

  it.each([
    ['missing', {}, 'no such file'],
    ['encrypted', {}, 'encrypted, but `passphrase` is not set'],
    ['encrypted', { passphrase: { from: 'env', name: 'wrong' } as const }, 'encrypted, but the passphrase is wrong'],
    ['encrypted-pem', {}, 'encrypted, but `passphrase` is not set'],
    [
      'encrypted-pem',
      { passphrase: { from: 'env', name: 'wrong' } as const },
      'encrypted, but the passphrase is wrong',
    ],
    [
      'fido',
      {},
      "a FIDO key (sk-ssh-ed25519@openssh.com), which the ssh2 library cannot use: set ssh: { transport: 'openssh' }, or add a plain key",
    ],
    [
      'plain-cert.pub',
      {},
      "a certificate (ssh-ed25519-cert-v01@openssh.com), which the ssh2 library cannot use: set ssh: { transport: 'openssh' }, or authorize the plain key",
    ],
    ['plain.pub', {}, 'a public key, but no agent holds its private key'],
    ['text', {}, expect.stringContaining('not a private key')],
  ])('%s %j: the reason why the key is unusable is reported', async (name, more, why) => {
    expect(await readIdentities(target([name], more), [], reveal)).toEqual([
      {
        kind: 'unusable',
        file: join(folder, name),
        why,
        isEncrypted: String(why).startsWith('encrypted') || undefined,
      },
    ])
  })
})

it.each([
  ['key.ppk', /^key .*key.ppk: a PuTTY key of version 3$/, /puttygen .*key.ppk -O private-openssh -o .*\/key$/],
  ['pkcs8', /^key .*pkcs8: a key in PKCS#8 format$/, /ssh-keygen -p -f .*pkcs8$/],
])('the command that converts the key %s is printed', async (name, tried, next) => {
  const failure = await login(target([name]), await means(target([name]), never)).failure('it')
  expect(failure.tried).toMatch(tried)
  expect(failure.next[0]).toMatch(next)
  expect(failure.next.join()).not.toContain('authorized_keys')
})

describe('a login', () => {
  it('if the server accepts the key and also wants a password, the error says to set it', async () => {
    const ways = login(target(['plain']), await means(target(['plain']), never))
    await ways.next(['publickey'], false)
    expect(await ways.next(['password'], true)).toBe(false)
    const { next } = await ways.failure('it')
    expect(next[0]).toBe("sshd also requires the password of ana: set ssh.password, for example to 'prompt'")
    expect(next.join()).not.toContain('authorized_keys')
  })

  it('if the server refuses the key, the error names the reasons for which sshd ignores it', async () => {
    const ways = login(target(['plain']), await means(target(['plain']), never))
    await ways.next(['publickey'], false)
    expect(await ways.next(['publickey'], false)).toBe(false)
    expect((await ways.failure('it')).next.at(-1)).toContain('chmod go-w ~ana ~ana/.ssh')
  })

  const password: SecretSource = { from: 'env', name: 'secret' }

  it.each([
    [
      ['publickey', 'password', 'keyboard-interactive'],
      ['publickey', 'publickey', 'password'],
    ],
    [
      ['publickey', 'keyboard-interactive'],
      ['publickey', 'publickey', 'keyboard-interactive'],
    ],
    [['password'], ['publickey', 'password']],
  ])(
    'if the server accepts %j, the login tries %j, and the password with only one method',
    async (accepted, expected) => {
      const wanted = target(['plain', 'encrypted'], { password, passphrase: sesame })
      const ways = login(wanted, await means(wanted, reveal))
      const types: unknown[] = []
      for (let way = await ways.next(null, false); way !== false; way = await ways.next(accepted, false))
        types.push(way.type)
      expect(types).toEqual(expected)
    },
  )

  it('the password is not requested if the server does not accept passwords', async () => {
    const wanted = target(['plain'], { password })
    const ways = login(wanted, await means(wanted, never))
    expect(await ways.next(['publickey'], false)).toMatchObject({ type: 'publickey' })
    expect(await ways.next(['publickey'], false)).toBe(false)
    expect(await ways.failure('it')).toMatchObject({
      tried: expect.stringMatching(
        /^key .*plain \(ssh-ed25519\); password: not accepted by the server; keyboard-.*not accepted/,
      ),
      answered: 'the server accepts publickey',
      next: expect.arrayContaining([expect.stringContaining('plain-cert.pub was not used')]),
    })
  })

  it('the error says that no key, agent or password is set', async () => {
    expect(await login(target([]), await means(target([]), never)).failure('it')).toMatchObject({
      host: 'node1',
      tried: 'nothing: no key, agent or password is given',
      next: [expect.stringContaining('--ssh-key FILE'), expect.stringContaining('try by hand')],
    })
  })
})
