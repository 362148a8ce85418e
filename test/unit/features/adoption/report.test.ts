import { expect, test } from 'vitest'

import { installerOf } from '#features/adoption/conversion/installer.ts'
import { differenceLines } from '#features/adoption/differences/difference-lines.ts'
import { adoptJson, reportLines } from '#features/adoption/report.ts'
import { compared, newCa, started, tlsFiles, usualFlags } from './compared.ts'
import { unmanagedMember, survey } from './samples.ts'

test.each([
  ['s1', '  s1 (10.0.0.1): etcd'],
  ['default', '  default (10.0.0.1, node1 in the inventory): etcd'],
])('the member %s is introduced with all names that the report uses for it', (name, line) => {
  const member = unmanagedMember(1)
  const all = survey({ ...member, entry: { ...member.entry, name } })
  expect(reportLines(all, adoptJson(all, [], 'inventory.ts'))[1]).toContain(line)
})

test.each([
  ['https', 'with TLS, by certificates that etcd has signed itself'],
  ['http', 'without TLS'],
])('a member with auto-tls and %s runs %s', (scheme, line) => {
  const all = survey(unmanagedMember(1, { 'auto-tls': 'true', 'listen-client-urls': `${scheme}://10.0.0.1:2379` }))
  expect(reportLines(all, adoptJson(all, [], 'inventory.ts'))[2]).toContain(line)
})

test.each(['http', 'https'] as const)('auto-tls that etcd ignores is no difference: %s', async (scheme) => {
  const flags = { ...usualFlags(1, scheme), 'auto-tls': 'true', 'peer-auto-tls': 'true' }
  const files = await tlsFiles(await newCa('found'), ['10.0.0.1', '127.0.0.1'])
  expect(compared(await started(1, flags, files)).differences).toEqual([])
})

test('a variable beside a configuration file is left out because of that file', async () => {
  const config = JSON.stringify({ ...usualFlags(1, 'http'), odd: 1 })
  const { differences } = compared(await started(1, {}, { config, environment: ['ETCD_NAME=other'] }))
  expect(differenceLines(differences, 1).slice(-2)).toEqual([
    expect.stringMatching(/not known to read them: odd$/),
    expect.stringMatching(/configuration file overrides .*: ETCD_NAME$/),
  ])
})

test.each([
  ['/etc/etcd/pki/server.crt', '/etc/etcd/pki/client.crt', undefined],
  ['/etc/etcd/pki/server.crt', '/etc/etcd/pki/etcdctl-etcd-client.crt', 'etcdadm'],
  ['/etc/ssl/etcd/ssl/etcd.pem', '/etc/ssl/etcd/ssl/ca.pem', undefined],
  ['/etc/ssl/etcd/ssl/member-a.pem', '/etc/ssl/etcd/ssl/ca.pem', 'kubespray'],
])('%s beside %s is a sign of %s', (server, path, tool) => {
  const { etcd } = unmanagedMember(1, { 'cert-file': server }, { certificates: [{ path, chain: [] }] })
  expect(installerOf(etcd ?? expect.fail())).toBe(tool)
})
