import { describe, expect, test } from 'vitest'

import { DeployErrors, type DeployError } from '#base/errors.ts'
import { layoutOf } from '#deployed/layout.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import { runsAsDesired } from '#desired/compare-process.ts'
import type { RunEvent } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import type { ProviderOptions } from '#session/stages/cluster-change.ts'
import { EtcdProvider } from '#session/stages/etcd-provider.ts'
import { singleChange, presentFiles, wholeInventory } from '#session/stages/scope.ts'
import { openState } from '#state/state.ts'
import { deploy, onController, storeOf, withFile, type Deployed } from '../../observe/deployed-hosts.ts'
import { cluster } from '../../observe/samples.ts'
import { leafRequest, notBefore } from '../../pki/samples.ts'

const sample = cluster({ tls: { mode: 'mutual' }, binaries: { installed: '/usr/bin' } })

async function prepare(
  of: Cluster,
  observed: Deployed,
  change: Partial<ProviderOptions>,
  purpose: 'apply' | 'compare' = 'apply',
) {
  const warnings: (string | undefined)[] = []
  const emit = (event: RunEvent): void => void (event.type === 'warning' && warnings.push(event.code))
  const { signal } = new AbortController()
  const uses = { binaries: false, secretsOf: [] }
  const provider = await EtcdProvider.open(
    { cluster: of, emit, signal, scope: singleChange, uses, ...change },
    openState(of),
  )
  try {
    const desired = await provider.prepare(observed, { purpose })
    const restarts = [...(desired?.members ?? [])].filter(([name, member]) => {
      const process = observed.hosts.get(name)?.process
      return process !== undefined && !runsAsDesired(process, member)
    })
    return { warnings, restarts: restarts.map(([name]) => name) }
  } catch (error) {
    return { refused: (error instanceof DeployErrors ? error.problems[0] : (error as DeployError))?.code }
  }
}

describe('a run that writes no files', () => {
  const changes: Record<string, (of: Cluster) => Promise<unknown>> = {
    'new certificates': async (of) =>
      (await storeOf(of)).issue([{ ...leafRequest(), name: 'node1' }]).then(() => deploy(of)),
    'a revocation': async (of) =>
      (await storeOf(of)).revoke(
        [{ serial: 'AB', revokedAt: notBefore.toISOString(), reason: 'unspecified' }],
        crlTimes(of, new Date()),
      ),
    'another CA': async (of) =>
      (await storeOf(of)).replaceUnusedCa({ from: 'new', key: 'ecdsa-p256', subject: {}, years: 1, notBefore }),
  }

  test.each([
    ['new certificates', 'pki-outdated'],
    ['a revocation', 'pki-outdated'],
    ['another CA', 'pki-of-another'],
  ])('only warns if the hosts have %s, and keeps their settings', async (what, code) => {
    const newer = onController(sample, 'none')
    await deploy(newer)
    const older = onController(newer, 'copied')
    await changes[what]?.(newer)
    const hosts = await deploy(newer)
    expect(await prepare(older, hosts, { scope: presentFiles })).toEqual({ warnings: [code], restarts: [] })
    expect(await prepare(older, hosts, { scope: singleChange })).toEqual({ refused: code })
  })

  test('needs no pki/, and creates none', async () => {
    const hosts = await deploy(onController(sample, 'none'))
    const lost = onController(sample, 'none')
    expect(await prepare(lost, hosts, { scope: presentFiles })).toEqual({ warnings: ['pki-missing'], restarts: [] })
    expect(await openState(lost).openPki()).toBeUndefined()
  })

  test('accepts a cluster that a later copy of pki/ has restored, but not that of another pki/', async () => {
    const own = onController(sample, 'none')
    await (
      await openState(own).createPki(own.tls, notBefore)
    ).records.rememberFormed({ clusterId: 'aa', token: 't', formedAt: notBefore })
    expect(await prepare(own, await deploy(own, 'dd'), { scope: presentFiles })).toEqual({ warnings: [], restarts: [] })
    const others = await deploy(onController(sample, 'none'), 'dd')
    expect(await prepare(own, others, { scope: presentFiles })).toEqual({ refused: 'other-cluster' })
  })
})

describe('an inventory without state', async () => {
  const of = onController(sample, 'none')
  const plain = await deploy(of)
  const sharedOn = (...names: string[]): Deployed =>
    names.reduce((hosts, name) => withFile(hosts, name, sharedStatePath(of), ''), plain)
  const shared = sharedOn('node1', 'node2')
  const code = 'state-not-in-inventory'
  const kinds = new Set(['server'] as const)

  test.each([
    ['rotate-certs', { renewal: { kinds } }, 'compare'],
    ['up', { scope: wholeInventory }, 'apply'],
  ] as const)('refuses %s on hosts with shared state', async (_, change, purpose) => {
    expect(await prepare(of, shared, change, purpose)).toEqual({ refused: code })
  })

  test.each([
    ['start', { scope: presentFiles }, 'apply'],
    ['the nightly renewal', { renewal: { kinds, lastThird: true } }, 'apply'],
    ['member replace', { joins: 'node3' }, 'apply'],
    ['member remove', { leaves: { name: 'node4', id: 'abc' } }, 'apply'],
    ['an up without changes', { scope: wholeInventory }, 'compare'],
  ] as const)('only gives %s a warning', async (_, change, purpose) => {
    expect(await prepare(of, shared, change, purpose)).toMatchObject({ warnings: [code] })
  })

  test('ignores the file of one host, and those of an earlier cluster', async () => {
    expect(await prepare(of, sharedOn('node1'), {})).toMatchObject({ warnings: [] })
    const later = structuredClone(shared)
    for (const { files } of later.hosts.values())
      Object.assign(files.get(layoutOf(of).formed) ?? {}, { modifiedS: 2 ** 40 })
    expect(await prepare(of, later, {})).toMatchObject({ warnings: [] })
  })
})
