import { expect, test } from 'vitest'

import { oldEndpointsDisruption } from '#features/addresses/clients.ts'
import { clusterWithMoves } from '#features/addresses/stages.ts'
import { onlyEndpoints, endpointsAfterMove, type Move, type RequestedMove } from '#inventory/move.ts'
import { listenClientUrls } from '#inventory/network/urls.ts'
import { connection } from '../../observe/clients/sample-clients.ts'
import { cluster } from '../../observe/samples.ts'

function movesFor(wish: Omit<RequestedMove, 'node'>): Move[] {
  return cluster()
    .nodes.slice(0, 1)
    .map((node) => ({
      node: node.name,
      from: onlyEndpoints(node),
      to: endpointsAfterMove(onlyEndpoints(node), { node: node.name, ...wish }),
    }))
}

test.each([
  [{ address: '10.1.0.1' }, '10.1.0.1:2379 127.0.0.1:2379 10.0.0.1:2379'],
  [{ clientPort: 2479 }, '10.0.0.1:2479 127.0.0.1:2479 10.0.0.1:2379 127.0.0.1:2379'],
  [{ address: 'etcd1.example.com' }, '0.0.0.0:2379'],
])('a member that keeps its old endpoint after %j listens on %s', (wish, places) => {
  const during = clusterWithMoves(cluster(), movesFor(wish), 'at the new address', ['node1'])
  const urls = during.nodes.slice(0, 1).flatMap((node) => listenClientUrls(during, node))
  expect(urls.join(' ').replaceAll(/https?:../g, '')).toBe(places)
})

test('only clients at an endpoint that closes are at risk', () => {
  const cut = oldEndpointsDisruption(cluster(), movesFor({ address: '10.1.0.1' }), true)
  const at = (address: string) => ({ ...connection(), endpoint: { address, port: 2379 } })
  const connections = [at('10.0.0.1'), at('10.1.0.1'), at('127.0.0.1'), connection('node2')]
  expect(connections.map((each) => cut?.affects?.(each))).toEqual([true, false, false, false])
  expect(cut?.instead).toContain('change-ip --map 10.0.0.1=10.1.0.1 --keep-old')
  expect(oldEndpointsDisruption(cluster(), movesFor({ peerPort: 12_380 }), true)).toBeUndefined()
})
