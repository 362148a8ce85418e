import { describe, expect, test } from 'vitest'

import { minimal, refusals } from './samples.ts'

const rsa = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'
const ecdsa = 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'
const strong = 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384'
const three = Object.fromEntries([1, 2, 3].map((n) => [`node${n}`, { address: `10.0.0.${n}` }]))
const inventory = (settings: Record<string, unknown>, parts: Record<string, unknown> = {}): unknown =>
  minimal({ nodes: three, settings, ...parts })

describe('refuses a setting with which members would reject the certificates', () => {
  test.each<[Record<string, unknown>, RegExp]>([
    [{ 'peer-cert-allowed-cn': 'x'.repeat(65) }, /^settings.peer-cert-allowed-cn: has 65 characters/],
    [{ 'client-cert-allowed-hostname': 'a b' }, /neither an address nor a DNS name/],
    [{ 'cipher-suites': [rsa], 'tls-max-version': 'TLS1.2' }, /certificates have ECDSA keys/],
    [{ 'cipher-suites': [strong] }, /HTTP\/2 needs/],
  ])('%o', (settings, message) => {
    expect(refusals(inventory(settings))).toEqual([expect.stringMatching(message)])
  })

  test('in every version of etcd', () => {
    expect(refusals(inventory({ 'cipher-suites': [strong] }, { version: '3.3.25' }))).toHaveLength(1)
  })

  test('also for a single node, at its own line', () => {
    const node1 = { address: '10.0.0.1', settings: { 'peer-cert-allowed-cn': 'node2' } }
    expect(refusals(inventory({ 'peer-cert-allowed-cn': 'peer' }, { nodes: { ...three, node1 } }))).toContainEqual(
      expect.stringMatching(/^nodes.node1.settings.peer-cert-allowed-cn: no name is allowed by all members/),
    )
  })
})

describe('accepts a setting that fits', () => {
  test.each<[Record<string, unknown>, Record<string, unknown>]>([
    [{ 'peer-cert-allowed-cn': ['node1', 'node2', 'node3'] }, {}],
    [{ 'peer-cert-allowed-cn': 'prod' }, { tls: { certificates: 'shared' } }],
    [{ 'peer-cert-allowed-cn': 'etcd-peer' }, {}],
    [{ 'client-cert-allowed-hostname': 'client.corp' }, {}],
    [{ 'client-cert-allowed-hostname': 'client.corp' }, { tls: { mode: 'off' } }],
    [{ 'client-cert-allowed-hostname': 'client.corp' }, { tls: { mode: 'server' } }],
    [{ 'cipher-suites': [rsa, ecdsa], 'tls-max-version': 'TLS1.2' }, {}],
    [{ 'cipher-suites': [rsa], 'tls-max-version': 'TLS1.2' }, { tls: { key: 'rsa-2048' } }],
    [{ 'cipher-suites': [rsa] }, {}],
  ])('%o with %o', (settings, parts) => {
    expect(refusals(inventory(settings, parts))).toEqual([])
  })
})
