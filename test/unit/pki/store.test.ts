import { mkdirSync, readFileSync, readdirSync, renameSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { beforeEach, describe, expect, test } from 'vitest'

import { DeployError, exitCode } from '#base/errors.ts'
import type { Node } from '#inventory/model.ts'
import { matchesKey, signedBy } from '#pki/certificate.ts'
import { createPki, openPki } from '#pki/open.ts'
import { cluster } from '../observe/samples.ts'
import { temporaryFolder } from './openssl.ts'
import { leafRequest, notBefore } from './samples.ts'

const tls = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays: 365 } as const
const formed = { clusterId: 'cdf818194e3a8c32', token: 'a-random-token', formedAt: notBefore }

let dir: string
beforeEach(() => {
  dir = join(temporaryFolder(), 'pki')
})

const create = () => createPki(dir, 'prod', tls, notBefore)
const reopen = async () => {
  const store = await openPki(dir, 'prod')
  if (!store) throw new Error('there is no store')
  return store
}

describe('a new store', () => {
  test('does not exist until it is created', async () => {
    expect(await openPki(dir, 'prod')).toBeUndefined()
    await create()
    expect(await openPki(dir, 'other')).toBeUndefined()
    expect((await reopen()).ca().subject).toBe('CN=etcd CA prod 1')
  })

  test('is never replaced by a second CA', async () => {
    const first = await create()
    await expect(create()).rejects.toMatchObject({ exitCode: exitCode.refused })
    expect((await reopen()).ca()).toEqual(first.ca())
  })

  test('is complete if two processes create it at the same time', async () => {
    const made = await Promise.allSettled([create(), create()])
    expect(made.map((one) => one.status).toSorted()).toEqual(['fulfilled', 'rejected'])
    await (await reopen()).issue([{ ...leafRequest(), name: 'node1' }])
  })
})

describe('certificates', () => {
  test('are kept with their keys', async () => {
    const store = await create()
    const issued = await store.issue([
      { ...leafRequest(), name: 'node1' },
      { ...leafRequest({ kind: 'peer' }), name: 'node1' },
      { ...leafRequest({ kind: 'client', cn: 'root' }), name: 'system:admin/../x' },
    ])
    const again = await reopen()
    for (const { name, kind, certificate, key } of issued) {
      const leaf = again.leaf(name, kind)
      expect(leaf?.certificate).toEqual(certificate)
      expect(leaf?.key.reveal()).toBe(key.reveal())
      expect(matchesKey(certificate, key) && signedBy(certificate, store.ca())).toBe(true)
    }
    expect(again.leaf('node1', 'client')).toBeUndefined()
  })

  test('are reissued beside the old ones, which do not change', async () => {
    const store = await create()
    const [first] = await store.issue([{ ...leafRequest(), name: 'node1' }])
    const file = join(dir, 'prod/2/server/node1.crt')
    expect(readFileSync(file, 'utf8')).toBe(first?.certificate.pem)
    const [second] = await store.issue([{ ...leafRequest(), name: 'node1' }])
    expect(readFileSync(file, 'utf8')).toBe(first?.certificate.pem)
    const again = await reopen()
    expect(again.leaf('node1', 'server')?.serial).toBe(second?.serial)
    expect([first, second].map((leaf) => again.knows(leaf?.serial ?? ''))).toEqual([true, true])
    expect(again.knows('4242')).toBe(false)
  })

  test('do not change if issuing fails', async () => {
    const store = await create()
    const tooLate = new Date('2099-01-01T00:00:00Z')
    const requests = [leafRequest(), leafRequest({ kind: 'peer', notBefore: tooLate })].map((leaf) => ({
      ...leaf,
      name: 'node1',
    }))
    await expect(store.issue(requests)).rejects.toThrow(/expired/)
    expect(readdirSync(join(dir, 'prod'))).toEqual(['1'])
    expect((await reopen()).leaf('node1', 'server')).toBeUndefined()
  })

  test('can be issued by two changes of one process, one after the other', async () => {
    const store = await create()
    const issue = (name: string) => store.issue([{ ...leafRequest(), name }])
    await Promise.all([issue('node1'), issue('node2'), store.records.rememberFormed(formed)])
    const again = await reopen()
    expect(again.revision).toBe(4)
    expect([again.leaf('node1', 'server'), again.leaf('node2', 'server'), again.records.formed]).not.toContain(
      undefined,
    )
  })

  test('are not lost if two processes issue them: the later process fails with a message', async () => {
    await create()
    const [mine, theirs] = [await reopen(), await reopen()]
    await mine.issue([{ ...leafRequest(), name: 'node1' }])
    await expect(theirs.records.rememberFormed(formed)).rejects.toThrow(/another run has changed/)
    const again = await reopen()
    expect(again.records.formed).toBeUndefined()
    expect(again.leaf('node1', 'server')).toBeDefined()
  })
})

describe('a formed cluster', () => {
  test('is recorded until it ends, and then a new one may be formed', async () => {
    const store = await create()
    await store.records.rememberFormed(formed)
    expect((await reopen()).records.formed).toEqual({ ...formed, formedAt: notBefore.toISOString() })
    await store.records.close(notBefore)
    const closed = await reopen()
    expect(closed.records.formed).toBeUndefined()
    expect(closed.ca()).toEqual(store.ca())
    await closed.records.rememberFormed({ ...formed, clusterId: '1', token: 'another' })
    const state = JSON.parse(readFileSync(join(dir, 'prod', String(closed.revision), 'cluster.json'), 'utf8'))
    expect(state.closed).toEqual([{ ...formed, formedAt: notBefore.toISOString(), closedAt: notBefore.toISOString() }])
  })

  test('is not written again if it is already recorded', async () => {
    const store = await create()
    await store.records.close(notBefore)
    expect(store.revision).toBe(1)
    await store.records.rememberFormed(formed)
    await store.records.rememberFormed({ ...formed, formedAt: new Date() })
    expect(store.revision).toBe(2)
  })

  test('cannot be replaced by another cluster', async () => {
    const store = await create()
    await store.records.rememberFormed(formed)
    await expect(store.records.rememberFormed({ ...formed, clusterId: '1' })).rejects.toMatchObject({
      exitCode: exitCode.refused,
    })
    expect((await reopen()).records.formed?.clusterId).toBe(formed.clusterId)
  })
})

describe('an unsafe directory is refused', () => {
  const refusal = async () => {
    const error: unknown = await openPki(dir, 'prod').then(
      () => undefined,
      (problem: unknown) => problem,
    )
    expect(error).toBeInstanceOf(DeployError)
    const { message, next, exitCode: code } = error as DeployError
    expect(code).toBe(exitCode.refused)
    return { message, next }
  }

  test('if it is a symbolic link, also when a store is created', async () => {
    await create()
    renameSync(dir, `${dir}-real`)
    symlinkSync(`${dir}-real`, dir)
    expect((await refusal()).message).toContain(`${dir} is a symbolic link`)
    await expect(createPki(dir, 'other', tls, notBefore)).rejects.toThrow(/symbolic link/)
    expect(readdirSync(`${dir}-real`)).not.toContain('other')
  })

  test('if it contains a symbolic link', async () => {
    await create()
    renameSync(join(dir, 'prod/1/ca.key'), join(dir, '../ca.key'))
    symlinkSync(join(dir, '../ca.key'), join(dir, 'prod/1/ca.key'))
    expect((await refusal()).message).toContain('prod/1/ca.key is a symbolic link')
  })

  test('if it is a file', async () => {
    writeFileSync(dir, '')
    expect((await refusal()).message).toContain('is not a directory')
  })
})

test('a removed member is recorded once, until its host is cleaned up', async () => {
  const [node1, node2] = cluster().nodes as [Node, Node]
  const store = await create()
  const left = { node: node1, memberId: 'a1', since: '2026-11-20T10:00:00.000Z' }
  await store.records.rememberLeft(left)
  await store.records.rememberLeft({ ...left, since: '2026-11-21T10:00:00.000Z' })
  await store.records.rememberLeft({ ...left, node: node2, memberId: 'b2' })
  expect((await reopen()).records.left).toEqual([left, { ...left, node: node2, memberId: 'b2' }])
  await store.records.forgetLeft('10.0.0.1')
  await store.records.forgetLeft('10.0.0.1')
  expect((await reopen()).records.left.map(({ node }) => node.name)).toEqual(['node2'])
  // After another add and removal, it is another member.
  await store.records.rememberLeft({ ...left, node: node2, memberId: 'e5' })
  expect((await reopen()).records.left.map(({ memberId }) => memberId)).toEqual(['e5'])
  const { revision } = store
  await store.records.forgetLeft('10.0.0.3')
  expect(store.revision).toBe(revision)
  // A later host of the same name does not displace the earlier one.
  await store.records.rememberLeft({ ...left, node: { ...node1, name: 'node2' }, memberId: 'f6' })
  expect((await reopen()).records.left.map(({ node }) => node.name)).toEqual(['10.0.0.2', 'node2'])
})

describe('an incomplete directory', () => {
  test.each(['ca.crt', 'crl.der', 'cluster.json'])('is refused and not repaired if %s is missing', async (file) => {
    await create()
    renameSync(join(dir, 'prod/1', file), join(dir, '../lost'))
    const error: unknown = await reopen().catch((problem: unknown) => problem)
    expect(error).toMatchObject({ exitCode: exitCode.refused })
    expect((error as DeployError).answered).toContain(join('prod/1', file))
  })

  test('opens without its CA key, but signs nothing', async () => {
    await create()
    renameSync(join(dir, 'prod/1/ca.key'), join(dir, '../lost'))
    const store = await reopen()
    await expect(store.issue([{ ...leafRequest(), name: 'node1' }])).rejects.toMatchObject({
      exitCode: exitCode.refused,
    })
  })

  test.each([
    ['{', /is not a valid state file/],
    ['{"version":5,"cluster":"prod"}', /newer etcd-deploy/],
    ['{"version":1,"cluster":"stage"}', /belongs to the cluster "stage", not to "prod"/],
  ])('is refused if its state is %s', async (text, message) => {
    await create()
    writeFileSync(join(dir, 'prod/1/cluster.json'), text)
    await expect(reopen()).rejects.toThrow(message)
  })
})

test('opens a state of the first version with its only CA', async () => {
  await create()
  const path = join(dir, 'prod/1/cluster.json')
  const state = { ...JSON.parse(readFileSync(path, 'utf8')), version: 1, ca: { current: 1 } }
  writeFileSync(path, JSON.stringify(state))
  const store = await reopen()
  expect([store.generation, store.trusted]).toEqual([1, [1]])
  await store.issue([{ ...leafRequest(), name: 'node1' }])
  expect((await reopen()).leaf('node1', 'server')).toBeDefined()
})

test('removes the temporary files of a killed run, but only after an hour', async () => {
  const store = await create()
  const [old, young] = [join(dir, 'prod/.new-old'), join(dir, 'prod/.new-young')]
  for (const path of [old, young]) mkdirSync(path, { mode: 0o700 })
  utimesSync(old, notBefore, new Date(Date.now() - 7_200_000))
  expect(await openPki(dir, 'prod')).toBeDefined()
  await store.records.rememberFormed(formed)
  expect(readdirSync(join(dir, 'prod')).toSorted()).toEqual(['.new-young', '1', '2'])
})

test('a printed store shows no key', async () => {
  const store = await create()
  const [leaf] = await store.issue([{ ...leafRequest(), name: 'node1' }])
  const { inspect } = await import('node:util')
  const printed = inspect(leaf, { depth: 9 }) + JSON.stringify(leaf)
  expect(printed).toContain('[redacted]')
  expect(printed).not.toContain('PRIVATE KEY')
})
