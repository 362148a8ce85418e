import { expect, test } from 'vitest'

import type { UnmanagedMember } from '#etcd/found-member.ts'
import { checkLines, differencesIn } from '#features/adoption/conversion/outside-view.ts'

const member: UnmanagedMember = {
  pid: '7',
  starter: { kind: 'unknown' },
  executable: '/usr/bin/etcd',
  upS: 1,
  settings: { 'listen-client-urls': 'https://10.0.0.1:2379,http://127.0.0.1:2379' },
  access: { url: 'https://10.0.0.1:2379', etcdctl: '', ca: '/ca', cert: '/a.crt', key: '/a.key' },
  clients: [
    { cert: '/revoked.crt', key: '/revoked.key' },
    { cert: '/proc/7/root/b.crt', key: '/proc/7/root/b.key' },
  ],
}

test('tries both schemes at each socket, and each certificate that outlives the previous etcd', () => {
  expect(
    checkLines(member, { client: ['https://10.0.0.1:2379'], other: [] }).map((line) => line.replaceAll('\t', ' ')),
  ).toEqual([
    'port 094B',
    'client https://10.0.0.1:2379 - - -',
    'client http://10.0.0.1:2379 - - -',
    'client https://127.0.0.1:2379 - - -',
    'client http://127.0.0.1:2379 - - -',
    'client https://10.0.0.1:2379 /ca /a.crt /a.key',
    'client https://10.0.0.1:2379 - /revoked.crt /revoked.key',
  ])
})

test('after consent to other sockets, still tries the clients of those that stay', () => {
  const planned = { client: ['https://10.0.0.1:2379'], other: ['http://localhost:2380'] }
  const lines = checkLines({ ...member, accepted: { sockets: true } }, planned)
  expect(lines.slice(0, 3)).toEqual(['port 094B', 'port 094C', 'accept port 094B'])
  expect(lines.slice(3).map((line) => line.split('\t')[0])).toEqual(Array(3).fill('client https://10.0.0.1:2379'))
})

test.each([
  ['closed 0100007F:094B', 'it no longer listens on 127.0.0.1:2379'],
  ['opened 00000000000000000000000001000000:094C', 'it also listens on [::1]:2380'],
  ['unit app.service', 'the unit app.service is no longer active'],
  [
    'client rejected admitted https://a:1 /my certs/x.crt',
    'a client with the certificate /my certs/x.crt was rejected at https://a:1, and is now admitted',
  ],
])('words the difference %s', (line, text) => {
  expect(differencesIn(`state healthy\n#@ differs ${line}\n`, { machine: 'x86_64' })).toMatchObject([{ text }])
})
