import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { progressOn, type ConnectionProgress } from '#features/certificates/connections/progress.ts'
import { openConnections, parseSockets, type MemberSocket } from '#features/certificates/connections/sockets.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import type { RevocationRecord } from '#steps/revocation-record.ts'
import { cluster, host } from '../../observe/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const environment = {
  ETCD_CLIENT_CRL_FILE: 'client.crl',
  ETCD_PEER_CRL_FILE: 'peer.crl',
  ETCD_LISTEN_CLIENT_URLS: 'https://10.0.0.1:2379,http://127.0.0.1:2379',
  ETCD_LISTEN_PEER_URLS: 'https://10.0.0.1:2380',
}
const client = { local: '0100000A:094B', remote: '0900000A:C000', inode: '1' }
const peer = { local: '0100000A:094C', remote: '0200000A:C001', inode: '2' }
const plain = { local: '0100007F:094B', remote: '0100007F:C002', inode: '3' }
const gateway = { local: '0100000A:094B', remote: '0100000A:C003', inode: '4' }
const otherEnd = ({ local, remote }: MemberSocket): MemberSocket => ({ local: remote, remote: local, inode: '9' })
const idOf = ({ inode, remote }: MemberSocket): string => `${inode} ${remote}`

interface Facts {
  sockets?: MemberSocket[]
  record?: RevocationRecord
  /** The list was installed 100 s ago. */
  upS?: number
  node2?: ObservedHost
}

function stateOf({ sockets, record, upS = 500, node2 }: Facts): ObservedState {
  const file = { type: 'file', mode: 0o600, owner: 'root', group: 'root', size: 1, modifiedS: 900 } as const
  const files = new Map([
    [layoutOf(of).clientCrl, { ...file, text: '' }],
    [layoutOf(of).revocations, { ...file, text: JSON.stringify(record ?? {}) }],
  ])
  const clock = { hostMs: 1_000_000, earliestMs: 0, latestMs: 0 }
  const process = { executable: 'etcd', upS, environment }
  return {
    hosts: new Map([
      ['node1', host(of, 'node1', { files, clock, process, memberSockets: sockets })],
      ['node2', node2 ?? host(of, 'node2', { memberSockets: [otherEnd(peer)] })],
    ]),
  }
}

test("reads only the member's sockets, and IPv4 addresses in one form", () => {
  const mapped = '0000000000000000FFFF0000'
  const lines = ['inode 1', 'inode 7', `${mapped}${client.local} ${mapped}${client.remote} 01 1`, 'A:1 B:2 01 8']
  expect(parseSockets([...lines, '00000000:094B 00000000:0000 0A 7'].join('\n'))).toEqual([client])
  expect(parseSockets(lines.join('\n'))).toBeUndefined()
})

test('the links of members, the inner connection of the gateway and plain HTTP have no revoked certificate', () => {
  const observed = stateOf({ sockets: [client, peer, plain, gateway, otherEnd(gateway)] })
  expect(openConnections(observed, 'node1')).toEqual([{ id: idOf(client), isAtPeerPort: false }])
})

const listing = (...sockets: MemberSocket[]): RevocationRecord => ({
  due: ['A'],
  connections: sockets.map(idOf),
  ended: [],
})
const unreachable = { kind: 'unreachable', error: new Error('down') } as const

test.each<[string, Facts, ConnectionProgress]>([
  ['no client', { sockets: [peer] }, 'ended'],
  ['a client, and no record', { sockets: [client] }, 'unlisted'],
  ['a start after the list', { sockets: [client], upS: 50 }, 'ended'],
  ['a finished revocation', { sockets: [client], record: { due: [], ended: ['A'] } }, 'ended'],
  ['a recorded connection', { sockets: [client], record: listing(client) }, 'open'],
  ['only a newer connection', { sockets: [{ ...client, inode: '5' }], record: listing(client) }, 'ended'],
  ['a record of another revocation', { sockets: [client], record: { ...listing(), due: ['B'] } }, 'unlisted'],
  ['unknown sockets', { record: listing() }, 'open'],
  ['a stranger at the peer port', { sockets: [peer], record: listing(peer), node2: host(of, 'node2') }, 'open'],
  ['a link that cannot be told from one', { sockets: [peer], record: listing(peer), node2: unreachable }, 'undecided'],
])('with %s', (_, facts, progress) => {
  expect(progressOn(of, stateOf(facts), 'node1', ['A'])).toBe(progress)
})
