import { describe, expect, test } from 'vitest'

import { type Flag, featureGates, flags, hasFlag } from '#etcd/releases/flags.ts'

const table = Object.entries<Flag>(flags)

describe('the flags of a version', () => {
  test.each([
    ['tls-min-version', '3.3.27', false],
    ['tls-min-version', '3.4.24', false],
    ['tls-min-version', '3.4.25', true],
    ['tls-min-version', '3.5.0', false],
    ['tls-min-version', '3.5.7', false],
    ['tls-min-version', '3.5.8', true],
    ['tls-min-version', '3.6.0', true],
    ['enable-v2', '3.5.37', true],
    ['enable-v2', '3.6.0', false],
    ['experimental-compaction-batch-limit', '3.6.18', true],
    ['experimental-compaction-batch-limit', '3.7.0', false],
    ['experimental-backend-bbolt-freelist-type', '3.5.0', false],
    ['auth-token-ttl', '3.4.9', false],
    ['feature-gates', '3.5.37', false],
    ['feature-gates', '3.8.0', true],
    ['name', '3.3.0', true],
  ] as const)('%s in %s: %s', (name, version, has) => {
    expect(hasFlag(flags[name], version)).toBe(has)
  })
})

describe('the table is consistent', () => {
  test.each(table.filter(([, flag]) => flag.renamedTo !== undefined))(
    'the new name of %s exists in the first version without the old one',
    (_name, flag) => {
      const successor = flags[flag.renamedTo as keyof typeof flags] as Flag | undefined
      expect(successor).toBeDefined()
      expect(flag.until).toMatch(/^3\.\d+$/)
      const firstWithout = `3.${Number(flag.until?.slice(2)) + 1}.0`
      expect(hasFlag(successor as Flag, firstWithout)).toBe(true)
    },
  )

  test('a flag is either owned or refused, and has a reason', () => {
    for (const [name, flag] of table) {
      expect([flag.owned, flag.refused].filter((reason) => reason !== undefined).length, name).toBeLessThan(2)
      expect((flag.owned ?? flag.refused ?? 'a reason').length, name).toBeGreaterThan(7)
    }
  })

  test('every flag that became a feature gate in 3.6 names an existing one', () => {
    const gated = table.filter(([, flag]) => flag.gate !== undefined)
    expect(gated).toHaveLength(6)
    for (const [, flag] of gated) expect(featureGates[flag.gate as keyof typeof featureGates]).toBe('3.6')
  })
})

test('no flag with a dangerous word in its name can be set', () => {
  const free = table.filter(([, flag]) => flag.owned === undefined && flag.refused === undefined).map(([name]) => name)
  const dangerous =
    /^(discovery|proxy)|auto-tls|force-new|no-fsync|^(listen|advertise)-|-file$|^initial-(cluster|advertise)|-dir$|^(name|version)$/
  // Metrics and health at a separate address, as in kubeadm. It serves no data.
  expect(free.filter((name) => dangerous.test(name))).toEqual(['listen-metrics-urls'])
  expect(free.length).toBeGreaterThan(70)
})
