import { join } from 'node:path'

import { expect, test } from 'vitest'

import { ClusterPki, revokingUnused } from '#desired/cluster-pki.ts'
import type { ClusterPkiOptions } from '#desired/due-certificates.ts'
import { isOld } from '#desired/renewal.ts'
import { tooShortWarnings } from '#features/certificates/too-short.ts'
import type { ObservedState } from '#observe/state.ts'
import { certificateAtClient } from '#pki/certificate-at-client.ts'
import type { Certificate } from '#pki/certificate.ts'
import { createPki } from '#pki/open.ts'
import { isDueByHand } from '#pki/reissue.ts'
import { requestLabel } from '#pki/signer/request.ts'
import { openState } from '#state/state.ts'
import { cluster, host } from '../observe/samples.ts'
import { temporaryFolder } from '../pki/openssl.ts'

const of = cluster({ tls: { mode: 'mutual', clients: { app: { cn: 'app' } } } })
const formation = { kind: 'formed', token: 't', clusterId: 'cc' } as const
const daysAgo = (days: number): Date => new Date(Date.now() - days * 86_400_000)
const all = 3 * of.nodes.length + 2

function observedNow(stopped?: string): ObservedState {
  const clock = { hostMs: Date.now(), earliestMs: Date.now(), latestMs: Date.now() }
  const hosts = of.nodes.map(({ name }) => {
    const on = host(of, name, { clock, ...(name === stopped && { process: undefined, etcd: undefined }) })
    return [name, on] as const
  })
  return { hosts: new Map(hosts) }
}

function run(options: Partial<ClusterPkiOptions> = {}): ClusterPki {
  return new ClusterPki({ cluster: of, state: openState(of), emit: () => {}, renewsOld: true, ...options })
}

/** A CA, its revocation list and all certificates are `age` days old. */
async function storeOf(caYears: number, leafDays: number, age: number) {
  const notBefore = daysAgo(age)
  const store = await createPki(join(temporaryFolder(), 'pki'), of.name, { ...of.tls, caYears, leafDays }, notBefore)
  await store.issue(
    run()
      .certificates.due(store, observedNow())
      .map((request) => ({ ...request, notBefore, days: leafDays })),
  )
  return store
}

test.each([
  // The years of the CA, the days of the certificates, their age, and how many of them up renews.
  [20, 3650, 2400, 0],
  [20, 3650, 2500, all],
  [20, 365, 1, all],
  [10, 365, 100, all],
  [10, 3650, 3000, all],
  [5, 3650, 1500, 0],
])(
  'a CA of %i years, certificates of %i days, %i days old: up renews %i, and the next up none',
  async (caYears, days, age, count) => {
    const store = await storeOf(caYears, days, age)
    const held = store.leaf('app', 'client')?.serial
    expect(run().certificates.due(store, observedNow())).toHaveLength(count)
    await run().write(store, observedNow(), formation)
    expect(run().certificates.due(store, observedNow())).toEqual([])
    expect(certificateAtClient(store, 'app')?.serial).toBe(held)
  },
)

test('up renews a short revocation list once, and plan names that', async () => {
  const store = await storeOf(20, 365, 1)
  const opened = async (): Promise<ClusterPki> => {
    const pki = run({ state: { ...openState(of), openPkiToSign: () => Promise.resolve(store) } })
    await pki.open()
    return pki
  }
  const first = await opened()
  expect(await first.toBeMade(store, observedNow())).toEqual([
    `issue ${all} certificates`,
    'renew the revocation list',
    revokingUnused,
  ])
  await first.write(store, observedNow(), formation)
  expect(await (await opened()).toBeMade(store, observedNow())).toEqual([revokingUnused])
})

test('a repair renews no valid certificate, and --on only those of its members', async () => {
  const store = await storeOf(20, 365, 1)
  const repair = run()
  expect([repair.certificates.due(store, observedNow('node2')), repair.certificates.due(store, observedNow())]).toEqual(
    [[], []],
  )
  const due = run({ on: new Set(['node2']) }).certificates.due(store, observedNow())
  expect(due.map(requestLabel)).toEqual(['node2 (server)', 'node2 (peer)', 'admin@node2 (client)'])
})

test.each([
  [200, false],
  [250, true],
])('an adopted certificate that is %i of 365 days old is renewed: %s', async (age, expected) => {
  const store = await storeOf(20, 365, age)
  const leaf = store.leaf('node1', 'peer') ?? expect.fail()
  expect(isOld({ ...leaf, adopted: true, days: 3650 }, store, new Date())).toBe(expected)
})

test('status asks for up until the certificates are long', async () => {
  const store = await storeOf(10, 365, 100)
  const facts = { cluster: of, observed: observedNow(), wire: new Map(), clusterId: 'cc', now: new Date() }
  expect(tooShortWarnings(facts, store)).toMatchObject([
    { severity: 'attention', next: [expect.stringMatching(/ up$/)] },
  ])
  await run().write(store, observedNow(), formation)
  expect(tooShortWarnings(facts, store)).toEqual([])
})

test.each([
  [7300, 366, false],
  [7300, 364, true],
  [365, 125, false],
  [365, 120, true],
])('a CA of %i days with %i left needs a person: %s', (life, left, expected) => {
  const ca = { notBefore: daysAgo(life - left), notAfter: daysAgo(-left) } as Certificate
  expect(isDueByHand(ca, new Date())).toBe(expected)
})
