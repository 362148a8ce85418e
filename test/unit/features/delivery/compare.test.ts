import { expect, test } from 'vitest'

import { compareDeliveries, deliveryWaves, untilReloadFails } from '#features/delivery/compare.ts'
import { reloadedUnit, type DeliveredFile, type ObservedDelivery } from '#features/delivery/read.ts'
import { minimal, resolved } from '../../inventory/samples.ts'
import { leafRequest, sampleCa } from '../../pki/samples.ts'
import { madePki, site } from '../certificates/certs/run.ts'

const empty: ObservedDelivery = { files: new Map(), reloaded: undefined }
const reloadWith = ['true']

function readings(clients: Record<string, object>, observed = empty) {
  const all = Object.entries(clients).map(([cn, keys]) => [
    cn,
    { cn, deliver: { to: ['db1'], directory: '/d', ...keys } },
  ])
  const { deliveries = [] } = resolved(minimal({ tls: { clients: Object.fromEntries(all) } }))
  return deliveries.map((delivery) => ({ delivery, observed }))
}

/** Compares a machine that has the right files, except for `edit` of one file. */
async function compared(keys: object, name: string, edit: Partial<DeliveredFile>, reissued: string[] = []) {
  const store = await madePki(site())
  await store.issue([{ ...leafRequest({ kind: 'client' }), name: 'app' }])
  const desired = compareDeliveries(readings({ app: {} }), store).changes[0]?.script.files ?? []
  const files = desired.map(({ path, content: { sha256 }, mode, owner }): [string, DeliveredFile] => [
    path.slice('/d/'.length),
    { sha256, mode, owner, uid: '0', certificates: [store.ca()], ...(path.endsWith(name) && edit) },
  ])
  return compareDeliveries(readings({ app: keys }, { ...empty, files: new Map(files) }), store, reissued)
}

test.each<[object, Partial<DeliveredFile>, string[]]>([
  [{}, {}, []],
  [{}, { sha256: 'other' }, ['/d/app.key differs']],
  [{}, { mode: 0o644 }, ['/d/app.key mode 0644 instead of 0600']],
  [{ owner: 'postgres' }, {}, ['/d/app.key owner root instead of postgres']],
  [{ owner: 636 }, { owner: 'UNKNOWN', uid: '636' }, []],
  [{ reloadWith }, {}, ['reloadWith has not succeeded since the files changed']],
])('with %j and a key with %j, the differences are %j', async (keys, edit, reasons) => {
  expect((await compared(keys, 'app.key', edit)).changes.map(({ why }) => why)).toEqual(reasons)
})

test.each([
  ['the same command', ['true'], true, [], 0],
  ['another command', ['false'], true, ['reloadWith has changed, and has not run yet'], 0],
  ['the marker of an earlier release', ['false'], false, [], 1],
])('after a reload, with %s', async (_, words, isRecorded, reasons, unrecorded) => {
  const store = await madePki(site())
  await store.issue([{ ...leafRequest({ kind: 'client' }), name: 'app' }])
  const { args = [], files = [] } = compareDeliveries(readings({ app: { reloadWith } }), store).changes[0]?.script ?? {}
  const delivered = files.map(({ path, content: { sha256 }, mode, owner }): [string, DeliveredFile] => [
    path.slice('/d/'.length),
    { sha256, mode, owner, uid: '0', certificates: [] },
  ])
  const observed = { files: new Map(delivered), reloaded: args[3], reloadedWith: isRecorded ? args[4] : undefined }
  const plan = compareDeliveries(readings({ app: { reloadWith: words } }, observed), store)
  expect([plan.changes.map(({ why }) => why), plan.unrecorded.length]).toEqual([reasons, unrecorded])
})

test('a plan delivers a certificate that is not yet reissued', async () => {
  expect((await compared({}, 'app.key', {}, ['app'])).changes).toHaveLength(1)
})

test.each(['ca.crt', 'app.crt'])('%s of another CA with the same name is not replaced', async (name) => {
  const plan = await compared({}, name, { sha256: 'other', certificates: [(await sampleCa()).certificate] })
  expect(plan).toMatchObject({ changes: [], refused: [{ exitCode: 3, message: expect.stringContaining(name) }] })
})

test('machines of a client with reloadWith take turns, and a machine has one change in a wave', () => {
  const all = readings({ a: { to: ['db1', 'db2'], reloadWith }, b: { to: ['db1', 'db2', 'db3'] } })
  const waves = deliveryWaves(compareDeliveries(all, undefined).changes)
  expect(waves.map((wave) => wave.map(({ host, delivery }) => `${delivery.client} ${host}`))).toEqual([
    ['a db1', 'b db2', 'b db3'],
    ['a db2', 'b db1'],
  ])
})

test.each([
  [70, [true, false, true]],
  [71, [true, true, true]],
])('after exit status %i, the machines that reload are %j', (code, expected) => {
  const guarded = untilReloadFails()
  const { changes } = compareDeliveries(
    readings({ a: { to: ['db1', 'db2'], reloadWith }, b: { reloadWith } }),
    undefined,
  )
  const reloads = changes.map((change) => {
    const applied = guarded(change)
    applied.explain?.({ code, stdout: '', stderr: '' })
    return applied.script.args?.includes('true')
  })
  expect(reloads).toEqual(expected)
})

test.each([
  ['owner', []],
  ['program', ['deliver the certificate of app']],
  ['unit', ['deliver the certificate of app']],
] as const)('a first delivery that lacks its %s waits, with the changes %j', (lacks, changes) => {
  const plan = compareDeliveries(readings({ app: { reloadWith } }, { ...empty, lacks }), undefined)
  expect(plan.changes.map(({ what }) => what)).toEqual(changes)
  expect(plan.unread).toMatchObject([{ code: 'client-not-installed', host: 'db1' }])
})

test.each([
  ['systemctl try-reload-or-restart patroni', 'patroni'],
  ['/usr/bin/systemctl restart app@1.service', 'app@1.service'],
  ['systemctl daemon-reload', undefined],
  ['systemctl --user daemon-reload', undefined],
  ['systemctl restart app*', undefined],
  ['docker restart app', undefined],
])('%s reloads the unit %s', (command, unit) => {
  expect(readings({ app: { reloadWith: command.split(' ') } }).map(({ delivery }) => reloadedUnit(delivery))).toEqual([
    unit,
  ])
})
