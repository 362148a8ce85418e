import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { managedHeader } from '#deployed/service/unit.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ReachedHost } from '#observe/state.ts'
import { networkProblems } from '#preflight/network.ts'
import { peerLinkProblems } from '#preflight/peer-links.ts'
import { coded, worded, type Facts } from '../../facts.ts'
import { errorsOf } from '../errors-of.ts'
import { cluster, host, stopped } from '../observe/samples.ts'

/** What `up` says about node2, before it has changed anything. */
function errors(of: Cluster, parts: Partial<ReachedHost> = {}): Facts[] {
  const hosts = new Map(
    of.nodes.map((node) => {
      const addresses = [{ address: node.peer.address, device: 'eth0' }]
      return [node.name, { ...stopped(of, node.name), addresses, ...(node.name === 'node2' && parts) }] as const
    }),
  )
  const [node, on] = [of.nodes.find(({ name }) => name === 'node2'), hosts.get('node2')]
  if (node === undefined || on === undefined) throw new Error('no node2')
  const links = peerLinkProblems(of, node, { hosts }, { targets: ['node2'], newMembers: [], changesMembers: false })
  return errorsOf([...networkProblems(of, node, on), ...links]).map(({ code, message }) => ({ code, message }))
}

describe('a metrics URL for all members', () => {
  const at = (address: string): Cluster =>
    cluster({ settings: { 'listen-metrics-urls': `http://${address}:2381` }, tls: { mode: 'off' } })
  const other = (address: string): Partial<ReachedHost> => ({ listening: [{ address, port: 2381 }] })

  test.each<[string, string, Partial<ReachedHost>, Facts[]]>([
    ['whose port is free', '0.0.0.0', {}, []],
    ['whose port is in use', '0.0.0.0', other('10.0.0.2'), [coded('port-in-use', 'metrics', 2381)]],
    [
      'whose port is in use on the loopback address',
      'localhost',
      other('127.0.0.1'),
      [coded('port-in-use', 'metrics', 2381)],
    ],
    ['whose port is in use at another address', '10.0.0.2', other('127.0.0.1'), []],
    ['with the address of one member', '10.0.0.1', {}, [coded('address-missing', '10.0.0.1')]],
  ])('%s: %s', (_, address, parts, expected) => {
    expect(errors(at(address), parts)).toEqual(expected)
  })

  test('that a running member does not use yet', () => {
    const text = `${managedHeader(cluster())}\n`
    const unit = { type: 'file' as const, mode: 0o644, owner: 'root', group: 'root', size: 9, modifiedS: 0, text }
    const files = new Map([[layoutOf(cluster()).unit, unit]])
    const running = (urls: string): Partial<ReachedHost> => ({
      ...host(cluster(), 'node2'),
      files,
      addresses: [{ address: '10.0.0.2', device: 'eth0' }],
      process: { executable: '', upS: 9, environment: { ETCD_LISTEN_METRICS_URLS: urls } },
      listening: [2379, 2380, 2381].map((port) => ({ address: '0.0.0.0', port })),
    })
    expect(errors(at('0.0.0.0'), running(''))).toEqual([coded('port-in-use', 'metrics', 2381)])
    expect(errors(at('0.0.0.0'), running('http://127.0.0.1:2381'))).toEqual([])
  })

  test('that a running member uses already', () => {
    const of = at('10.9.9.9')
    const environment = { ETCD_LISTEN_METRICS_URLS: 'http://10.9.9.9:2381' }
    expect(errors(of, { process: { ...host(of, 'node2').process, executable: '', upS: 9, environment } })).toEqual([])
  })
})

const answered = { peers: new Map([['node1', 'open' as const]]) }

test('a member at a loopback address is not reached by the others', () => {
  const mixed = cluster({ nodes: { node1: { address: '127.0.0.1' }, node2: { address: '10.0.0.2' } } })
  expect(errors(mixed, answered)).toMatchObject([
    worded(/^node2 cannot reach node1 at 127\.0\.0\.1: this address leads back to node2 itself$/),
  ])
})

test('tunnels may connect members that all have loopback addresses', () => {
  const tunnels = cluster({
    nodes: {
      node1: { address: '127.0.0.1', ssh: { host: '10.0.0.1' } },
      node2: { address: '127.0.0.1', peer: { port: 12380 }, client: { port: 12379 }, ssh: { host: '10.0.0.2' } },
    },
  })
  expect(errors(tunnels, answered)).toEqual([])
})
