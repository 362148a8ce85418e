import { join } from 'node:path'

import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { dueForRenewal } from '#features/certificates/rotate/expiring.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { createPki } from '#pki/open.ts'
import { cluster, host, reading } from '../../observe/samples.ts'
import { temporaryFolder } from '../../pki/openssl.ts'
import { leafRequest, sampleCa } from '../../pki/samples.ts'

test.each([
  [200, 365, []],
  [265, 365, ['node2 (peer)']],
  [1, 3650, ['node2 (peer)']],
])(
  'a host has missed a renewal: its certificate is %s of 365 days old, with leafDays %s',
  async (days, leafDays, expected) => {
    const of = cluster({ tls: { mode: 'mutual', leafDays } })
    const nowMs = Date.now()
    const store = await createPki(join(temporaryFolder(), 'pki'), of.name, of.tls, new Date(nowMs))
    const request = leafRequest({ notBefore: new Date(nowMs - days * 86_400_000), days: 365 })
    const text = (await makeLeaf(await sampleCa(), request)).certificate.pem
    const file = { type: 'file', mode: 0o644, owner: 'root', group: 'root', size: 1, modifiedS: 0, text } as const
    const clock = { hostMs: nowMs, earliestMs: nowMs, latestMs: nowMs }
    const hosts = of.nodes.map(({ name }) => {
      const files = new Map(name === 'node2' ? [[layoutOf(of).peerCert, file]] : [])
      return [name, host(of, name, { clock, files })] as const
    })
    expect(dueForRenewal(of, store, reading(Object.fromEntries(hosts), { cluster: of }).observed)).toEqual(expected)
  },
)
