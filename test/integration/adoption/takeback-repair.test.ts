import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { expectAccepted } from '../support/expect-accepted.ts'
import { hideHosts, untilLeaderless } from '../support/lost-hosts.ts'
import { eventText, expectDone, problemsOf, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore, loadClientTls } from '../support/store.ts'

// The second test continues with the cluster that the first one has recovered.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 300_000 }
const convert = ['adopt', '--convert', '--yes']
let lost: Site
let blank: Site

beforeAll(async () => {
  await labReset(hosts)
  lost = await newSite({ nodes: hosts, tls: { clients: { app: { cn: 'app' } } } })
  blank = await newSite({ nodes: hosts })
  await expectDone(lost.run('up'))
})

afterAll(() => {
  for (const site of [lost, blank]) site.remove()
})

test('without pki/ and without quorum, the last survivor is enough to recover', long, async () => {
  await hostOutput('node1', 'etcdctl put kept yes')
  const dead = hosts.slice(1)
  await hideHosts(dead)
  await Promise.all(dead.map((host) => hostOutput(host, 'systemctl stop etcd')))
  await untilLeaderless('node1')
  const agreed = [...convert, '--allow-access-changes']
  expect(problemsOf(await blank.run(agreed))).toMatchObject([{ code: 'ca-unconfirmed', exitCode: 3 }])
  const ca = join(blank.folder, 'ca.crt')
  writeFileSync(ca, (await loadClientTls(lost, 'app')).ca)
  expect(problemText(await blank.run([...convert, '--ca-cert', ca]))).toContain('only node1 could be read')
  await expectUnfinished([...agreed, '--ca-cert', ca])
  await expectDone(blank.run(['recover', '--gone', dead.join(','), '--yes']))
  await expectAccepted(['node1'], await loadClientTls(lost, 'app'))
  expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
})

test('without pki/ and with an expired certificate, the rotation brings the cluster back', long, async () => {
  const store = await openSiteStore(lost)
  const { dnsNames, ipAddresses } = store.leaf('node1', 'server')?.certificate ?? expect.fail()
  const expired = { subject: {}, key: 'ecdsa-p256', notBefore: new Date(Date.now() - 86_460_000), days: 1 } as const
  const [leaf] = await store.issue([{ ...expired, name: 'node1', kind: 'server', cn: 'node1', dnsNames, ipAddresses }])
  await hostOutput('node1', 'cat >/etc/etcd/tls/server.crt', leaf?.certificate.pem)
  await hostOutput('node1', 'cat >/etc/etcd/tls/server.key', leaf?.key.reveal())
  rmSync(blank.pki, { recursive: true })
  await expectUnfinished(convert)
  await expectDone(blank.run(['rotate-certs', '--ca', '--no-pause', '--allow-downtime']))
  await expectDone(blank.run(convert))
  expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
})

async function expectUnfinished(command: string[]): Promise<void> {
  const run = await blank.run(command)
  expect(run.code, eventText(run)).toBe(4)
}
