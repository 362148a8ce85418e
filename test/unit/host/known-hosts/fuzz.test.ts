import * as fc from 'fast-check'
import { expect, it } from 'vitest'

import { knownHostName, matchesHost, parseKnownHosts } from '#host/known-hosts/entries.ts'
import { cpuStopwatch } from '../../../clock.ts'
import { ed25519, hashed, line } from './host-keys.ts'

const piece = fc.constantFrom(
  '@revoked',
  '@cert-authority',
  '@',
  '#',
  '*',
  '!',
  '|1|',
  '|1|a|b',
  hashed['node1.example.com'],
  'node1',
  '[10.0.0.1]:2222',
  ed25519.type,
  ed25519.base64,
  ed25519.base64.slice(0, 20),
  'AAAA',
  '////',
  ' ',
  '\t',
  ',',
  '\n',
  '\r\n',
  '\0',
)

it('random content of known_hosts does no harm', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof({ weight: 5, arbitrary: piece }, fc.string())), fc.string(), (pieces, host) => {
      const text = pieces.join('')
      for (const known of parseKnownHosts(text, 'f')) {
        // Each result is a valid key, and is on the reported line
        expect(known.key.length).toBeGreaterThan(4)
        expect(text.split('\n')[Number(known.where.slice(2)) - 1]).toContain(known.patterns)
        matchesHost(known, knownHostName(host, 22))
      }
    }),
    { numRuns: 500 },
  )
})

it('a pattern with many stars is matched quickly', () => {
  const [known] = parseKnownHosts(line(`${'*a'.repeat(200)}*b`, ed25519), 'f')
  const cpuMs = cpuStopwatch()
  expect(known && matchesHost(known, 'a'.repeat(2000))).toBe(false)
  expect(cpuMs()).toBeLessThan(2000)
})
