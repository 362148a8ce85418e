import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { rejectedSources } from '#observe/network/rejected-sources.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { sansOf } from '#pki/sans.ts'
import { leafRequest, sampleCa } from '../../pki/samples.ts'
import { cluster, host } from '../samples.ts'

const line = (address: string, name: string): string =>
  String.raw`{"level":"warn","msg":"rejected connection on peer endpoint","remote-addr":"${address}:42","error":"tls: \"${address}\" does not match any of DNSNames [\"localhost\" \"${name}\"] (lookup localhost: no such host)"}`

const of = cluster({ tls: { mode: 'mutual' } })

test('finds the address of a member that its peers reject, once', () => {
  const journal = [line('10.0.0.200', 'node1'), line('10.0.0.200', 'node1'), line('10.0.0.9', 'stranger')].join('\n')
  expect(rejectedSources(of, { hosts: new Map() }, journal)).toEqual([{ member: 'node1', address: '10.0.0.200' }])
})

test('omits an address that the certificate of the member names since the rejection', async () => {
  const { certificate } = await makeLeaf(
    await sampleCa(),
    leafRequest({ kind: 'peer', ...sansOf(['node1', '10.0.0.200']) }),
  )
  const file = { type: 'file' as const, mode: 0o644, owner: 'root', group: 'root', size: 1, modifiedS: 0 }
  const node1 = host(of, 'node1', { files: new Map([[layoutOf(of).peerCert, { ...file, text: certificate.pem }]]) })
  const journal = [line('10.0.0.200', 'node1'), line('10.0.0.201', 'node1')].join('\n')
  const observed = { hosts: new Map([['node1', node1]]) }
  expect(rejectedSources(of, observed, journal)).toEqual([{ member: 'node1', address: '10.0.0.201' }])
})
