import { join } from 'node:path'

import { beforeEach, describe, expect, test } from 'vitest'

import { recordCertificateAtClient } from '#pki/certificate-at-client.ts'
import { openPki } from '#pki/open.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import type { PkiStore } from '#pki/store.ts'
import { leafRequest, notBefore, sampleCa } from '../../../pki/samples.ts'
import { madePki, site } from './run.ts'
import type { Site } from './run.ts'

let at: Site
let store: PkiStore
beforeEach(async () => {
  at = site()
  store = await madePki(at)
})

const issue = async (name: string, kind: 'server' | 'peer' | 'client' = 'client'): Promise<string> =>
  (await store.issue([{ ...leafRequest({ kind, cn: name }), name }]))[0]?.serial ?? ''
const listed = async (): Promise<[string, string][]> => {
  const opened = await openPki(join(at.folder, 'pki'), 'prod')
  return readCrl(opened?.crl() ?? Buffer.alloc(0)).revoked.map(({ serial, reason }) => [serial, reason])
}

describe('certs revoke', () => {
  test('a name revokes every certificate of that client, and no other', async () => {
    const [first, second] = [await issue('app'), await issue('app')]
    await issue('other')
    const told = await at.certs('revoke', 'app', '--reason', 'keyCompromise')
    expect(told).toMatchObject({ code: 0, stdout: '' })
    expect(await listed()).toEqual([
      [first, 'keyCompromise'],
      [second, 'keyCompromise'],
    ])
  })

  test('a serial revokes one certificate, in any spelling', async () => {
    const [first] = [await issue('app'), await issue('app')]
    const spelt = (first.match(/../g) ?? []).join(':').toLowerCase()
    expect((await at.certs('revoke', spelt)).code).toBe(0)
    expect(await listed()).toEqual([[first, 'unspecified']])
  })

  test('reports an already revoked certificate and writes nothing', async () => {
    await issue('app')
    await at.certs('revoke', 'app')
    const before = await listed()
    expect(await at.certs('revoke', 'app')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('already revoked'),
    })
    expect(await listed()).toEqual(before)
  })

  test('asks before it revokes the certificate of a member, which stays in the cluster', async () => {
    const serials = [await issue('node1', 'server'), await issue('node1', 'peer')]
    const told = await at.certs('revoke', 'node1')
    expect(told.code).toBe(3)
    expect(told.stderr).toContain('To remove it from the cluster: etcd-deploy member remove node1')
    expect(await listed()).toEqual([])
    expect((await at.certs('revoke', 'node1', '--yes')).code).toBe(0)
    expect((await listed()).map(([serial]) => serial)).toEqual(serials)
  })

  test('revokes the certificate of a removed member without a question', async () => {
    const serial = await issue('node9', 'peer')
    expect(await at.certs('revoke', 'node9')).toMatchObject({ code: 0 })
    expect((await listed()).map(([each]) => each)).toEqual([serial])
  })

  test('the name of a node includes the admin certificate of its host, which alone is refused while in use', async () => {
    const serials = [await issue('node9', 'peer'), await issue('admin@node9')]
    await issue('admin@node1')
    expect((await at.certs('revoke', 'node9')).code).toBe(0)
    expect((await at.certs('revoke', 'admin@node1', '--yes')).code).toBe(3)
    expect((await at.certs('revoke', 'node1')).code).toBe(3)
    expect((await listed()).map(([each]) => each)).toEqual(serials)
  })

  test('asks before it revokes a previous certificate that a member may still have', async () => {
    const [previous] = [await issue('node1', 'peer'), await issue('node1', 'peer')]
    expect((await at.certs('revoke', 'node1', '--previous')).code).toBe(3)
    expect((await at.certs('revoke', previous)).code).toBe(3)
    expect((await at.certs('revoke', 'node1', '--previous', '--yes')).code).toBe(0)
    expect(await listed()).toEqual([[previous, 'unspecified']])
  })

  test('names tls.revoked for a serial that another copy of pki/ may have issued', async () => {
    const told = await at.certs('revoke', '6DFCD133C9818D3004F89E3F747C344A')
    expect(told).toMatchObject({ code: 2, stderr: expect.stringContaining('tls.revoked') })
  })

  test('--previous keeps the current certificate, and needs a name', async () => {
    const only = await issue('app')
    expect((await at.certs('revoke', 'app', '--previous')).code).toBe(0)
    expect(await listed()).toEqual([])
    await issue('app')
    expect((await at.certs('revoke', only, '--previous')).code).toBe(2)
    expect((await at.certs('revoke', 'app', '--previous')).code).toBe(0)
    expect(await listed()).toEqual([[only, 'unspecified']])
  })

  test('--previous asks if the current certificate was never exported', async () => {
    await issue('app')
    recordCertificateAtClient(store, store.leaf('app', 'client') ?? expect.fail('not issued'))
    await issue('app')
    expect((await at.certs('revoke', 'app', '--previous')).code).toBe(3)
  })

  test('prefers a client to a member of the same name', async () => {
    await issue('node1', 'server')
    const client = await issue('node1')
    expect((await at.certs('revoke', 'node1')).code).toBe(0)
    expect((await listed()).map(([serial]) => serial)).toEqual([client])
  })

  test('the name of any member revokes the certificate that all members share', async () => {
    at = site({ certificates: 'shared' })
    store = await madePki(at)
    const serial = await issue('@members', 'peer')
    expect(await at.certs('revoke', 'node2')).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('all members'),
    })
    expect((await at.certs('revoke', 'node2', '--yes')).code).toBe(0)
    expect((await listed()).map(([each]) => each)).toEqual([serial])
  })

  test('refuses the name of a member without a certificate', async () => {
    expect((await at.certs('revoke', 'node3')).code).toBe(2)
  })

  test('refuses to revoke the certificate of etcdctl on the hosts, but revokes the one before it', async () => {
    const [old, current] = [await issue('admin'), await issue('admin')]
    for (const what of ['admin', current]) {
      expect(await at.certs('revoke', what)).toMatchObject({
        code: 3,
        stderr: expect.stringContaining('rotate-certs --only client'),
      })
    }
    expect((await at.certs('revoke', old)).code).toBe(0)
    expect((await listed()).map(([serial]) => serial)).toEqual([old])
  })

  test('refuses an unknown name and suggests the nearest one', async () => {
    await issue('backup')
    expect(await at.certs('revoke', 'bakcup')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('backup?'),
    })
    expect((await at.certs('revoke', 'ABCD')).code).toBe(2)
    expect((await at.certs('revoke', 'backup', '--reason', 'whim')).code).toBe(2)
  })

  test('accepts an unknown serial, which an imported CA may have issued elsewhere', async () => {
    await store.importCa(await sampleCa(1, { cluster: 'elsewhere', notBefore }))
    expect((await at.certs('revoke', '00:ab:cd')).code).toBe(0)
    expect((await listed()).map(([serial]) => serial)).toEqual(['ABCD'])
  })
})
