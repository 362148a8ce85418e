import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { labReset, type NodeName } from '../../lab/lab.ts'
import { admittedKeys, copyKeys } from '../support/copied-keys.ts'
import { eventsOf, eventText, expectDone, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

// The tests depend on each other.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts })
  site.env['CA_PASSPHRASE'] = 'the passphrase of the CA'
  await expectDone(site.run('up'))
})
afterAll(() => site.remove())

test('a passphrase that is set later needs attention until rotate-certs has encrypted the key of the CA', async () => {
  site.edit({ tls: { pki: { passphrase: { env: 'CA_PASSPHRASE' } } } })
  const status = await site.run('status')
  expect([status.code, status.stdout]).toEqual([4, expect.stringContaining('is not encrypted yet')])
  await expectDone(site.run('rotate-certs'))
  expect(readFileSync(join(site.pki, 'test/1/ca.key'), 'utf8')).toContain('BEGIN ENCRYPTED PRIVATE KEY')
  await expectDone(site.run('status'))
})

test('rotate-certs --on revokes the previous keys of that host on all members, and no others', async () => {
  const [ofNode1, ofNode2] = [await copyKeys('node1'), await copyKeys('node2')]
  const admitted = await admittedKeys(ofNode1, hosts)
  expect(admitted).toHaveLength(3 * 2 * hosts.length)
  const run = await site.run(['rotate-certs', '--on', 'node2'])
  expect([run.code, summaryOf(run).restarted], eventText(run)).toEqual([0, []])
  expect([await admittedKeys(ofNode1, hosts), await admittedKeys(ofNode2, hosts)]).toEqual([admitted, []])
  await expectDone(site.run('status'))
})

test('rotate-certs revokes the previous keys of all hosts', async () => {
  const copies = await Promise.all(hosts.map(copyKeys))
  await expectDone(site.run('rotate-certs'))
  for (const keys of copies) expect(await admittedKeys(keys, hosts)).toEqual([])
  expect(summaryOf(await site.run('up')).changed).toEqual([])
})

test('a repair does not wait for the passphrase, but needs attention until the old keys are revoked', async () => {
  const keys = await copyKeys('node3')
  await labReset(['node3'])
  const { CA_PASSPHRASE: passphrase = '' } = site.env
  delete site.env['CA_PASSPHRASE']
  const replace = await site.run(['member replace', 'node3', '--yes', '--no-snapshot'])
  expect(replace.code, eventText(replace)).toBe(4)
  expect(eventsOf(replace, 'warning')).toContainEqual(expect.objectContaining({ code: 'keys-not-revoked' }))
  expect((await site.run('status')).code).toBe(4)

  site.env['CA_PASSPHRASE'] = passphrase
  expect(summaryOf(await site.run('up')).restarted).toEqual([])
  expect(await admittedKeys(keys, hosts)).toEqual([])
  await expectDone(site.run('status'))
})
