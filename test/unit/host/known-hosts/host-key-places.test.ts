import { mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeEach, describe, expect, it } from 'vitest'

import type { ConfirmHostKey } from '#host/known-hosts/host-key.ts'
import { hostKeyCheck } from '#host/known-hosts/host-key.ts'
import { ecdsa, ed25519, hashed, keyBytes, line, otherEd25519 } from './host-keys.ts'

let file: string
beforeEach(async () => {
  file = join(await mkdtemp(join(tmpdir(), 'known-hosts-')), 'known_hosts')
})

/** The address of node2 changes from 10.0.0.2 to 10.0.0.9, where it answers. */
async function check(text: string, { old = '10.0.0.2', confirm = refuseQuestions, knownHosts = [file] } = {}) {
  await writeFile(file, text)
  return hostKeyCheck('node2', { host: '10.0.0.9', port: 22, knownHosts }, confirm, [
    { host: old, port: 22, knownHosts: [file] },
  ])
}

const refuseQuestions: ConfirmHostKey = async () => {
  throw new Error('the user must not be asked')
}

describe('a key that is known for another address of the host', () => {
  it.each([
    ['a key with the old address', line('10.0.0.2', ed25519)],
    ['a key beside an older one', line('10.0.0.2', otherEd25519) + line('10.0.0.2', ed25519)],
    [
      'a key beside a certificate authority for the new address',
      line('10.0.0.9', ecdsa, '@cert-authority ') + line('*.2', ed25519),
    ],
  ])('%s is trusted without a question, and saved for this address', async (_, text) => {
    await (await check(text)).verify(keyBytes(ed25519))
    expect(await readFile(file, 'utf8')).toBe(text + line('10.0.0.9', ed25519))
  })

  it('is also found under a hashed name', async () => {
    const text = line(hashed['node1.example.com'], ed25519)
    await (await check(text, { old: 'node1.example.com' })).verify(keyBytes(ed25519))
    expect(await readFile(file, 'utf8')).toBe(text + line('10.0.0.9', ed25519))
  })

  it('has the first type that is offered', async () => {
    expect((await check(line('10.0.0.2', ecdsa))).algorithms[0]).toBe('ecdsa-sha2-nistp256')
  })

  it('is not saved again if it is already known for this address', async () => {
    const text = line('10.0.0.2,10.0.0.9', ed25519)
    await (await check(text)).verify(keyBytes(ed25519))
    expect(await readFile(file, 'utf8')).toBe(text)
  })

  it('is trusted even if it cannot be saved', async () => {
    const checking = await check(line('10.0.0.2', ed25519), { knownHosts: ['/proc/known_hosts'] })
    await expect(checking.verify(keyBytes(ed25519))).resolves.toBeUndefined()
  })
})

describe('refusals with exit code 3', () => {
  it.each([
    ['of the same type', otherEd25519],
    ['of another type', ecdsa],
  ])('another host answers, with a different key that is %s', async (_, known) => {
    const text = `# first line\n${line('10.0.0.2', known)}`
    await expect((await check(text)).verify(keyBytes(ed25519))).rejects.toMatchObject({
      exitCode: 3,
      host: 'node2',
      message: 'the host that answers at 10.0.0.9 is not node2: it has another host key',
      answered: [
        `${file}:2 holds ${known.type} ${known.fingerprint} for node2 at 10.0.0.2`,
        `the host at 10.0.0.9 showed ssh-ed25519 ${ed25519.fingerprint}`,
      ].join('\n'),
      next: expect.arrayContaining([expect.stringContaining(`ssh-keygen -R '10.0.0.2' -f ${file}`)]),
    })
    expect(await readFile(file, 'utf8')).toBe(text)
  })

  it('a key has changed for this address, and the error says that the new key is known for another one', async () => {
    const text = line('10.0.0.2', ed25519) + line('10.0.0.9', otherEd25519)
    await expect((await check(text)).verify(keyBytes(ed25519))).rejects.toMatchObject({
      exitCode: 3,
      message: expect.stringContaining('CHANGED'),
      answered: [
        `${file}:2 holds ssh-ed25519 ${otherEd25519.fingerprint}`,
        `the host showed ssh-ed25519 ${ed25519.fingerprint}, which ${file}:1 holds for node2 at another address`,
      ].join('\n'),
      next: expect.arrayContaining([expect.stringContaining(`ssh-keygen -R '10.0.0.9' -f ${file}`)]),
    })
  })

  it('a key is known for this address, but revoked for another one', async () => {
    const text = line('10.0.0.9', ed25519) + line('10.0.0.2', ed25519, '@revoked ')
    await expect((await check(text)).verify(keyBytes(ed25519))).rejects.toMatchObject({
      exitCode: 3,
      message: expect.stringContaining('revoked'),
    })
  })
})

it('the question about an unknown host shows the address that answers', async () => {
  const shown: string[][] = []
  const checking = await check(line('10.0.0.3', otherEd25519), { confirm: async (...what) => shown.push(what) > 0 })
  await checking.verify(keyBytes(ed25519))
  expect(shown).toEqual([['10.0.0.9', ed25519.fingerprint, 'ssh-ed25519']])
  expect(await readFile(file, 'utf8')).toBe(line('10.0.0.3', otherEd25519) + line('10.0.0.9', ed25519))
})
