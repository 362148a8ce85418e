import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { onceInstalled, textFile } from '#desired/file.ts'
import { desiredProofs, proofsOnHosts } from '#desired/replacement-proofs.ts'
import type { ObservedState } from '#observe/state.ts'
import { bundleOf } from '#pki/certificate.ts'
import { createPki } from '#pki/open.ts'
import { proofCertificates, replacementProof } from '#pki/replacement-proof.ts'
import type { PkiStore } from '#pki/store.ts'
import { cluster, host } from '../observe/samples.ts'
import { notBefore, sampleCa } from '../pki/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const ca = (await sampleCa()).certificate
const proofs = (...tokens: string[]): string[] => tokens.map(replacementProof)

test('the proof of a token never changes, because dead hosts keep their script', () => {
  expect(replacementProof('a')).toBe('a59c06a1c9cde891eb766459d50915ba')
})

test('a cluster has a proof once it has ended, if members may still run', async () => {
  const store = await newStore()
  const shown = (): string[] => desiredProofs(of, 'node1', { store, observed: showing({}), token: 'new' })
  const end = async (token: string, dead: number): Promise<void> => {
    await store.records.rememberFormed({ clusterId: token, token, formedAt: notBefore })
    expect(shown()).not.toContain(replacementProof(token))
    await store.records.close(notBefore, of.nodes.slice(0, dead))
  }
  await end('first', 2)
  await end('without dead hosts', 0)
  await end('third', 1)
  expect(shown()).toEqual(proofs('third', 'first'))
})

test('proofs that only hosts have are kept and shared, except one against the present cluster', () => {
  const observed = showing({ node1: [], node2: ['old', 'new'] })
  expect(desiredProofs(of, 'node1', { store: undefined, observed, token: 'new' })).toEqual(proofs('old'))
})

test('many proofs on another host do not push out those of a host', () => {
  const observed = showing({ node1: Array.from({ length: 40 }, (_, at) => `other${at}`), node2: ['old'] })
  const shown = desiredProofs(of, 'node2', { store: undefined, observed, token: 'new' })
  expect([shown[0], shown.length]).toEqual([replacementProof('old'), 32])
})

test('an older pki/ keeps the proofs of hosts that lose their certificates in a restore', async () => {
  const store = await newStore()
  await store.records.rememberReplacementProofs(proofsOnHosts(of, showing({ node1: ['old'] })))
  expect(desiredProofs(of, 'node1', { store, observed: showing({}), token: 'new' })).toEqual(proofs('old'))
})

/** Hosts whose peer certificates have the proofs of these tokens. */
function showing(tokens: Record<string, string[]>): ObservedState {
  const hosts = Object.entries(tokens).map(([name, each]) => {
    const chain = bundleOf([ca, ...proofCertificates(ca, proofs(...each))])
    const file = textFile(layoutOf(of).peerCert, chain, { mode: 0o640, owner: 'root', group: 'etcd' })
    return [name, host(of, name, { files: new Map([[file.path, onceInstalled(file)]]) })] as const
  })
  return { hosts: new Map(hosts) }
}

function newStore(): Promise<PkiStore> {
  const folder = mkdtempSync(join(tmpdir(), 'replacement-proofs-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return createPki(folder, 'prod', { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 }, notBefore)
}
