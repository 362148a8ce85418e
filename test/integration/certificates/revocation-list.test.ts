import { afterAll, beforeAll, expect, test } from 'vitest'

import { readCrl } from '#pki/revocation/read-crl.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { eventText, expectDone, problemsOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { clientLeaf, openSiteStore } from '../support/store.ts'

let site: Site

beforeAll(async () => {
  await labReset(['node1'])
  site = await newSite({
    nodes: ['node1'],
    state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
    tls: { mode: 'server', clients: { app: { cn: 'app' } } },
  })
  site.env['ETCD_STATE_PASSPHRASE'] = 'gulf-tidbit-overdue-snare-woven-clamp'
  await expectDone(site.run('up'))
}, 300_000)

afterAll(() => site.remove())

test('if members ask for no certificate, a revocation is recorded, and the command exits with 4', async () => {
  const run = await site.run(['certs revoke', 'app'])
  expect([run.code, problemsOf(run)[0]?.code], eventText(run)).toEqual([4, 'revocation-ineffective'])
  expect(await listedSerials()).toEqual([(await clientLeaf(site, 'app')).serial])
})

test('after a CA rotation, the next list omits the certificates of the old CA, and pki/ still fits', async () => {
  const { serial } = await clientLeaf(site, 'app')
  await expectDone(site.run(['rotate-certs', '--ca', '--no-pause', '--no-snapshot', '--allow-downtime', '--yes']))
  await expectDone(site.run('rotate-certs'))
  expect(await listedSerials()).not.toContain(serial)
  expect((await openSiteStore(site)).isRevoked(serial)).toBe(true)
  await expectDone(site.run(['plan', '--detailed-exitcode']))
}, 300_000)

async function listedSerials(): Promise<string[]> {
  const der = Buffer.from(await hostOutput('node1', 'base64 /etc/etcd/tls/peer.crl'), 'base64')
  return readCrl(der).revoked.map(({ serial }) => serial)
}
