import { expect, test } from 'vitest'

import { parseClients, type ClientReading } from '#observe/clients/parse.ts'
import { cluster } from '../samples.ts'

const { nodes } = cluster()
const [one = '', two = ''] = nodes.map(({ peer }) => peer.address)

function read(...texts: string[][]): ClientReading {
  return parseClients(
    nodes.map((node, index) => ({ node, text: texts[index]?.join('\n') ?? '', atMs: 1_000_000, hasLog: true })),
  )
}

const socket = (local: string, remote: string, program = 'etcd', details = 'bytes_received:90'): string =>
  `ss 0      0      ${local}   ${remote} users:(("${program}",pid=7,fd=9))\nss \t${details}`
const rejected = (place: string): string =>
  `{"level":"warn","ts":"1970-01-01T00:01:30.000Z","msg":"rejected connection on client endpoint","remote-addr":"${place}","error":"remote error: tls: bad certificate"}`

test('lists clients, also on the hosts of members, but no peer, health check or own program', () => {
  const { connections, unread } = read(
    [
      'clock 100.0',
      'sockets',
      socket(`[::ffff:${one}]:2379`, '[::ffff:192.0.2.9]:1'),
      socket(`${one}:2379`, '192.0.2.8:2', 'etcd', 'cubic rto:204'),
      socket(`${one}:2380`, '192.0.2.7:3'),
      socket('127.0.0.1:2379', '127.0.0.1:4'),
      socket('127.0.0.1:4', '127.0.0.1:2379'),
      socket('127.0.0.1:2379', '127.0.0.1:5'),
      socket('127.0.0.1:5', '127.0.0.1:2379', 'kube-apiserver'),
      socket(`${one}:2379`, `${two}:6`),
      socket(`${one}:2379`, `${two}:7`),
    ],
    [
      'clock 100.0',
      'sockets',
      socket(`${two}:6`, `${one}:2379`, 'my;app'),
      socket(`${two}:7`, `${one}:2379`, 'etcdctl'),
    ],
  )
  expect(connections.map(({ address, program, endpoint }) => [address, program, endpoint.address])).toEqual([
    ['192.0.2.9', undefined, one],
    [one, 'kube-apiserver', '127.0.0.1'],
    [two, 'my%3Bapp', one],
  ])
  expect(unread).toEqual({ connections: ['node3'], rejections: ['node3'] })
})

test("dates rejections by the controller's clock, from the journal and from a file", () => {
  const { rejections } = read([
    'clock 100.0',
    `log 95.500000 node1 etcd[7]: ${rejected('192.0.2.9:1')}`,
    `log ${rejected('127.0.0.1:1')}`,
  ])
  expect(rejections).toMatchObject([
    { address: '192.0.2.9', member: 'node1', atMs: 995_500 },
    { address: one, fromHost: 'node1', atMs: 990_000 },
  ])
})

test("a rejection from a further address of the member's host is from that host, also without a connection", () => {
  const log = `log ${rejected('192.0.2.60:1')}`
  const { rejections } = read(['clock 100.0', log, 'own 192.0.2.60'], ['clock 100.0', log])
  expect(rejections.map(({ address, fromHost }) => [address, fromHost])).toEqual([
    [one, 'node1'],
    ['192.0.2.60', undefined],
  ])
})

test('drops notes with a text in place of an address', () => {
  const notes = (address: string) =>
    read(['clock 1', `notes ${JSON.stringify({ pauses: [], lost: [{ address, at: '2026-01-01T00:00:00Z' }] })}`]).notes
  expect(notes('192.0.2.9').get('node1')?.lost).toHaveLength(1)
  expect(notes('run this').get('node1')?.lost).toEqual([])
})
