import { expect, test } from 'vitest'

import { clientCertificateStatuses, clientCertificatesSection } from '#features/clients/status/client-certificates.ts'
import { recordCertificateAtClient, noteExported } from '#pki/certificate-at-client.ts'
import { minimal, resolved } from '../../../inventory/samples.ts'
import { reading } from '../../../observe/samples.ts'
import { leafRequest, notBefore } from '../../../pki/samples.ts'
import { madePki, site } from '../../certificates/certs/run.ts'
import { metricsText, statusOf } from '../../status/with-sections.ts'

const cluster = resolved(
  minimal({ tls: { clients: { app: { cn: 'app', deliver: { to: ['db1'], directory: '/d' } } } } }),
)
const afterDays = (days: number): Date => new Date(notBefore.getTime() + days * 86_400_000)

async function issued() {
  const store = await madePki(site())
  const issue = (name: string, days: number) => store.issue([{ ...leafRequest({ kind: 'client' }), name, days }])
  await issue('app', 40)
  const [leaf] = await issue('apiserver', 40)
  if (leaf === undefined) throw new Error('nothing was issued')
  return { store, leaf, issue }
}

test.each([
  [1, [false]],
  [20, [true]],
  [45, [true]],
  [600, [true]],
])('after %i of 40 days, the clients without deliver are due: %j', async (days, due) => {
  const { store } = await issued()
  expect(clientCertificateStatuses(cluster, store, afterDays(days)).map((each) => each.due)).toEqual(due)
})

test('a renewal in pki/ counts only after the export', async () => {
  const { store, leaf, issue } = await issued()
  await issue('apiserver', 300)
  recordCertificateAtClient(store, leaf)
  const next = 'etcd-deploy certs export apiserver --format pem'
  expect(clientCertificateStatuses(cluster, store, afterDays(20))).toMatchObject([{ due: true, next }])
  noteExported(store, 'apiserver')
  expect(clientCertificateStatuses(cluster, store, afterDays(20))).toMatchObject([{ due: false }])
})

test('a client that lacks the long certificate is due at once, and still after its own has expired', async () => {
  const { store, issue } = await issued()
  const [short] = await issue('apiserver', 365)
  const dueAfter = (days: number) => clientCertificateStatuses(cluster, store, afterDays(days)).map(({ due }) => due)
  expect([1, 240, 250].flatMap(dueAfter)).toEqual([false, false, true])
  recordCertificateAtClient(store, short ?? expect.fail())
  await issue('apiserver', 3000)
  expect([1, 400].flatMap(dueAfter)).toEqual([true, true])
  noteExported(store, 'apiserver')
  expect([1, 2600, 2640].flatMap(dueAfter)).toEqual([false, false, true])
})

test('such a certificate has a metric, and the exit code 4 if it is due', async () => {
  const { store, leaf } = await issued()
  const ofSections = new Map([[clientCertificatesSection, clientCertificateStatuses(cluster, store, afterDays(20))]])
  const status = statusOf({ ...reading(), ofSections })
  expect(status.exitCode).toBe(4)
  expect(metricsText([status])).toContain(`use="client apiserver"} ${leaf.certificate.notAfter.getTime() / 1000}\n`)
})
