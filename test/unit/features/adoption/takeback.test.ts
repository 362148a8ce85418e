import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import { accessChanges } from '#features/adoption/takeback/consent.ts'
import { lastSurvivors } from '#features/adoption/takeback/hosts-pki.ts'
import { needsTakeback } from '#features/adoption/takeback/need.ts'
import { refuseOtherPki } from '#features/adoption/takeback/obstacles.ts'
import { planRevocation } from '#features/certificates/certs/revoke-in-pki.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { bundleOf } from '#pki/certificate.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { makeCrl } from '#pki/revocation/crl.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkPkiCurrent } from '#preflight/certificates/pki-current.ts'
import { openState } from '#state/state.ts'
import { coded } from '../../../facts.ts'
import { errorsOf } from '../../errors-of.ts'
import { deploy, onController, storeOf, withFile, type Deployed } from '../../observe/deployed-hosts.ts'
import { away, cluster } from '../../observe/samples.ts'
import { leafRequest, notBefore, sampleCa } from '../../pki/samples.ts'
import { changesOf, newTrust, ownCa, takeBack } from './take-back.ts'

const sample = cluster({ tls: { mode: 'mutual' } })
const at = layoutOf(sample)
const blank = (): Cluster => onController(sample, 'none')
const revocation = (serial: string) => ({ serial, revokedAt: notBefore.toISOString(), reason: 'unspecified' }) as const
const trustedNames = (store: PkiStore) => store.trust().peer.map(({ name }) => name.cn?.replace('etcd CA prod ', ''))
const listed = (store: PkiStore): string[] => readCrl(store.crl()).revoked.map(({ serial }) => serial)

/** A controller with a formed cluster, and a copy of its `pki/` from that time. */
async function formed(): Promise<{ lost: Cluster; old: Cluster }> {
  const lost = blank()
  await deploy(lost)
  return { lost, old: onController(lost, 'copied') }
}

/** Gives all members new certificates, and revokes the serial number AB. */
async function renewed(of: Cluster): Promise<Deployed> {
  const store = await storeOf(of)
  // The next deployment replaces these wrong ones.
  await store.issue(of.nodes.map(({ name }) => ({ ...leafRequest(), name })))
  await store.revoke([revocation('AB')], crlTimes(of, new Date()))
  return deploy(of)
}

async function rotated(of: Cluster, stage: 1 | 2 | 3): Promise<Deployed> {
  const store = await storeOf(of)
  const next = await store.beginCa({ from: 'new', ...ownCa })
  if (stage > 1) await store.issueFrom(next)
  if (stage > 2) await store.trustOnly([next])
  return deploy(of)
}

function withHost({ hosts }: Deployed, name: string, host: ObservedHost | undefined): ObservedState {
  return { hosts: new Map<string, ObservedHost>(hosts).set(name, host ?? away) }
}

test('an old pki/ keeps its CA, and gets the certificates and revocations of the hosts', async () => {
  const { lost, old } = await formed()
  const hosts = await renewed(lost)
  expect(await needsTakeback(lost, hosts, await storeOf(lost), [])).toBe(false)
  expect(await needsTakeback(old, hosts, await storeOf(old), [])).toBe(true)
  const { store, changed } = await takeBack(old, hosts)
  expect([trustedNames(store), store.canIssue, listed(store), changed]).toEqual([['1'], true, ['AB'], []])
  expect(await checkPkiCurrent(old, hosts, store)).toEqual([])
  // A run that is killed now must be resumed.
  expect(await needsTakeback(old, hosts, store, [])).toBe(true)
  await store.records.endTakeback()
  expect(await needsTakeback(old, hosts, store, [])).toBe(false)
})

test('without pki/, only the trusted CAs change, and a second run adds no further CA', async () => {
  const hosts = await renewed((await formed()).lost)
  const own = { ...blank(), nodes: sample.nodes.map((node) => ({ ...node, settings: { 'log-level': 'debug' } })) }
  for (const _ of [1, 2]) {
    const { store, changed } = await takeBack(own, hosts)
    expect([trustedNames(store), store.canIssue, listed(store), changed]).toEqual([['1', '2'], false, ['AB'], newTrust])
    expect(store.records.formed).toMatchObject({ clusterId: 'cc', token: 't' })
  }
})

test('once all members trust the new CA, it signs for clients, while the members keep their certificates', async () => {
  const own = onController(cluster({ tls: { mode: 'mutual', clients: { app: { cn: 'app' } } } }), 'none')
  const { store } = await takeBack(own, await deploy((await formed()).lost))
  const issuedByUp = async (): Promise<string[]> => {
    await deploy(own)
    return (await storeOf(own)).issued.flatMap(({ name, ca, adopted }) => (adopted ? [] : [`${name} by ${ca}`]))
  }
  expect(store.leaf('app', 'client')).toBeUndefined()
  expect(await issuedByUp()).toEqual([])
  await (await storeOf(own)).records.endTakeback()
  expect([await issuedByUp(), await issuedByUp()]).toEqual([['app by 2'], ['app by 2']])
})

test('an imported CA stays if the user names its key, also after a takeback without it', async () => {
  const [ca, lost] = [await sampleCa(1, { title: 'company' }), blank()]
  await openState(lost).importPki({ ca, revoked: [] }, crlTimes(lost, new Date()))
  const hosts = await deploy(lost)
  expect(await takeBack(blank(), hosts, [ca])).toMatchObject({ changed: [], store: { canIssue: true } })
  const late = blank()
  await (await takeBack(late, hosts)).store.records.endTakeback()
  const now = await deploy(late)
  expect(await needsTakeback(late, now, await storeOf(late), [ca])).toBe(true)
  expect(await takeBack(late, now, [ca])).toMatchObject({ changed: [], store: { canIssue: true } })
})

test('the peer port stays closed to clients', async () => {
  const { lost, old } = await formed()
  await (await storeOf(lost)).setPeerName('required')
  const hosts = await deploy(lost)
  for (const of of [old, blank()]) expect((await takeBack(of, hosts)).store.peerName).toBe('required')
})

describe('a CA rotation of the lost controller', () => {
  test.each([
    { stage: 1, pki: 'none', trusted: ['1', '2', '3'] },
    { stage: 2, pki: 'none', trusted: ['2', '1', '3'] },
    { stage: 3, pki: 'none', trusted: ['2', '3'] },
    { stage: 1, pki: 'old', trusted: ['1', '2', '3'] },
    { stage: 2, pki: 'old', trusted: ['2', '1', '3'] },
    { stage: 3, pki: 'old', trusted: ['2', '3'] },
  ] as const)('at stage $stage, with pki/ $pki, leads to the CAs $trusted', async ({ stage, pki, trusted }) => {
    const { lost, old } = await formed()
    const { store, changed } = await takeBack(pki === 'old' ? old : blank(), await rotated(lost, stage))
    expect([trustedNames(store), store.generation, changed]).toEqual([trusted, store.trusted[0], newTrust])
  })

  test.each([2, 3] as const)('needs no new CA at stage %i if the copy has both keys', async (stage) => {
    const { lost } = await formed()
    await rotated(lost, 1)
    const old = onController(lost, 'copied')
    const { store, changed } = await takeBack(old, await rotated(lost, stage))
    expect([store.trusted, store.generation, changed]).toEqual([stage === 2 ? [1, 2] : [2], 2, []])
  })

  test('that has reached only some members leaves each its certificates, unless new ones can be issued', async () => {
    const { lost } = await formed()
    const before = await rotated(lost, 1)
    const old = onController(lost, 'copied')
    const mixed = withHost(await rotated(lost, 2), 'node3', before.hosts.get('node3'))
    const ofMembers = async (of: Cluster) =>
      (await takeBack(of, mixed)).changed.filter((file) => /server.crt/.test(file))
    expect([await ofMembers(blank()), await ofMembers(old)]).toEqual([[], ['node3 server.crt']])
  })
})

describe('one host', async () => {
  const { lost, old } = await formed()
  const hosts = await renewed(lost)
  const [store, evil] = [await storeOf(lost), await sampleCa(7)]
  const withList = async (from: Deployed, ...serials: string[]): Promise<Deployed> => {
    const revoked = serials.map((serial) => ({ ...revocation(serial), revokedAt: notBefore }))
    const crl = await makeCrl(evil, { ...crlTimes(lost, new Date()), revoked, number: 9 })
    return withFile(from, 'node1', at.clientCrl, Buffer.from(crl).toString('base64'))
  }

  test('brings in no CA', async () => {
    const bundle = bundleOf([evil.certificate, store.ca()])
    const forged = [at.peerCa, at.clientCa, at.adminCa].reduce(
      (all, path) => withFile(all, 'node1', path, bundle),
      hosts,
    )
    const result = await takeBack(onController(old, 'copied'), forged)
    expect(trustedNames(result.store)).toEqual(['1'])
    expect(result.warnings).toEqual([expect.stringContaining(evil.certificate.fingerprint)])
    expect(result.changed).toEqual(['node1 client-ca.crt', 'node1 peer-ca.crt', 'node1 ca.crt'])
  })

  test('drops no revocation, even if another host is down', async () => {
    const result = await takeBack(blank(), withHost(await withList(hosts), 'node3', undefined))
    expect([listed(result.store), [...result.members]]).toEqual([['AB'], ['node1', 'node2']])
  })

  test('locks out no member and no client', async () => {
    const result = await takeBack(blank(), await withList(hosts, store.leaf('node2', 'peer')?.serial ?? '', 'CD'))
    expect([listed(result.store), result.warnings]).toEqual([['AB'], [expect.stringMatching(/left out: \w+, CD$/)]])
  })

  test('of two locks out no member, and a client only with consent', async () => {
    const forged = await withList(hosts, store.leaf('node2', 'peer')?.serial ?? '', 'CD')
    const { store: taken, unconfirmed } = await takeBack(blank(), withHost(forged, 'node3', undefined))
    expect(listed(taken).toSorted()).toEqual(['AB', 'CD'])
    expect(accessChanges(undefined, { lost: [], unconfirmed })).toMatchObject([
      { what: expect.stringMatching(/: CD$/) },
    ])
  })

  test('is left out if its certificate is of another CA, or lacks its key', async () => {
    for (const [path, text] of [
      [at.peerCert, evil.certificate.pem],
      [at.serverKey, 'no key'],
    ] as const)
      expect([...(await takeBack(blank(), withFile(hosts, 'node1', path, text))).members]).toEqual(['node2', 'node3'])
  })

  test('is no majority', async () => {
    const alone = { hosts: new Map(withHost(hosts, 'node2', undefined).hosts).set('node3', away) }
    await expect(takeBack(blank(), alone)).rejects.toMatchObject({ code: 'hosts-disagree' })
    await expect(
      takeBack({ ...blank(), nodes: sample.nodes.slice(0, 1) }, { hosts: new Map([...hosts.hosts].slice(0, 1)) }),
    ).rejects.toMatchObject({ code: 'hosts-disagree' })
  })

  const survivorOf = (all: Deployed): ObservedState => {
    const node1 = { ...(all.hosts.get('node1') ?? expect.fail()), etcd: undefined }
    return {
      hosts: new Map<string, ObservedHost>([
        ['node1', node1],
        ['node2', away],
        ['node3', away],
      ]),
    }
  }

  test('that is the last survivor is enough, with consent, if pki/ or the user knows its CA', async () => {
    const alone = survivorOf(hosts)
    await expect(takeBack(blank(), alone)).rejects.toMatchObject({ code: 'ca-unconfirmed' })
    expect(listed((await takeBack(blank(), alone, [], [store.ca()])).store)).toEqual(['AB'])
    expect(listed((await takeBack(onController(old, 'copied'), alone)).store)).toEqual(['AB'])
    const changes = accessChanges(undefined, { lost: [], unconfirmed: [], survivors: lastSurvivors(sample, alone) })
    expect(changes).toMatchObject([{ what: expect.stringMatching(/^only node1 could be read/) }])
  })

  test.each(['peerCa', 'clientCa', 'adminCa'] as const)(
    'brings in no CA as the last survivor, by its %s',
    async (file) => {
      const forged = withFile(hosts, 'node1', at[file], bundleOf([store.ca(), evil.certificate]))
      await expect(takeBack(onController(old, 'copied'), survivorOf(forged))).rejects.toMatchObject({
        code: 'ca-unconfirmed',
        answered: expect.stringContaining(evil.certificate.fingerprint),
      })
    },
  )

  test('brings back no ended CA as the last survivor', async () => {
    const later = onController(lost, 'copied')
    await rotated(later, 3)
    await expect(takeBack(later, survivorOf(hosts))).rejects.toMatchObject({ code: 'ca-unconfirmed' })
  })

  test('that was down is taken back later, and cannot be set up with placeholders meanwhile', async () => {
    const own = blank()
    await (await takeBack(own, withHost(hosts, 'node3', undefined))).store.records.endTakeback()
    expect(await needsTakeback(own, hosts, await storeOf(own), [])).toBe(true)
    await expect(deploy(own)).rejects.toMatchObject({ host: 'node3', message: expect.stringMatching(/key .* is lost/) })
    expect((await takeBack(own, hosts)).changed).toEqual(newTrust)
  })
})

test("a colleague's revocation after the hosts were read refuses the run", async () => {
  const { lost, old } = await formed()
  const judged = await renewed(lost)
  await takeBack(old, judged)
  await (await storeOf(lost)).revoke([revocation('EF')], crlTimes(lost, new Date()))
  await expect(changesOf(old, judged, await deploy(lost))).rejects.toThrow('do not match')
})

test('every other copy of pki/ learns who has taken the cluster back', async () => {
  const { lost, old } = await formed()
  const hosts = await deploy(lost)
  const { store } = await takeBack(old, hosts)
  const record = JSON.stringify({ at: store.records.takenBack[0], by: 'ben@laptop' })
  const after = withFile(hosts, 'node2', at.takenBack, record)
  expect(await checkPkiCurrent(old, after, store)).toEqual([])
  expect(errorsOf(await checkPkiCurrent(lost, after, await storeOf(lost)))).toMatchObject([
    coded('pki-outdated', 'ben@laptop'),
  ])
})

test('the pki/ of another cluster is refused, but not one from before a restore', async () => {
  const { lost } = await formed()
  const [store, other] = [await storeOf(lost), (await sampleCa()).certificate]
  const trusting = (ca: typeof other) => [{ server: ca, peer: ca, client: ca }]
  expect(() => refuseOtherPki(store, 'dd', trusting(other))).toThrow(
    expect.objectContaining(coded('pki-of-another', 'dd')),
  )
  refuseOtherPki(store, 'dd', trusting(store.ca()))
  const { records } = (await takeBack(lost, await deploy(onController(lost, 'copied'), 'dd'))).store
  expect([records.formed?.clusterId, records.closed.map(({ clusterId }) => clusterId)]).toEqual(['dd', ['cc']])
})

describe('a client of the inventory', () => {
  const withApp = cluster({ tls: { mode: 'mutual', clients: { app: { cn: 'app' } } } })

  test('that may be revoked gets no certificate until the user issues one', async () => {
    const own = onController(withApp, 'none')
    const hosts = await renewed((await formed()).lost)
    await takeBack(own, hosts)
    await (await takeBack(own, hosts)).store.records.endTakeback()
    await deploy(own)
    const store = await storeOf(own)
    const app = { name: 'app', kind: 'client' } as const
    expect([store.leaf('app', 'client'), store.withheld]).toEqual([undefined, ['app']])
    await store.issue([{ ...leafRequest(), ...app }])
    expect([isClientRevoked(store, app), store.withheld]).toEqual([false, []])
  })

  test('may have certificates of the lost copy, which a revocation by name says until the CA has ended', async () => {
    const lost = onController(withApp, 'none')
    const hosts = await deploy(lost)
    expect(planRevocation(await storeOf(lost), lost, 'app').caveat).toBeUndefined()
    const { store } = await takeBack(onController(lost, 'copied'), hosts)
    for (const name of ['app', 'db']) expect(planRevocation(store, lost, name).caveat).toMatch(/stay valid/)
    expect(planRevocation(store, lost, store.leaf('app', 'client')?.serial ?? '').caveat).toBeUndefined()
    const withDb = cluster({ tls: { mode: 'mutual', clients: { db: { cn: 'db' } } } })
    expect(() => planRevocation(store, withDb, 'db')).toThrow('no certificate has the name')
    const next = await store.beginCa({ from: 'new', ...ownCa })
    await store.issueFrom(next)
    await store.trustOnly([next])
    expect(planRevocation(store, lost, 'app').caveat).toBeUndefined()
  })
})
