import { expect, test } from 'vitest'

import type { UnmanagedMembers } from '#features/adoption/during-adoption.ts'
import { confirmReplacement } from '#features/adoption/replacement.ts'
import { obstaclesOf } from '#features/adoption/survey/found-members.ts'
import { sampleSession } from '../../session/sample-session.ts'
import { compared, newCa, started, tlsFiles, usualFlags } from './compared.ts'
import { unmanagedMember } from './samples.ts'

const files = await tlsFiles(await newCa('found'), ['10.0.0.1', '127.0.0.1'])
const plainPeers = { 'listen-peer-urls': 'http://10.0.0.1:2380', 'initial-advertise-peer-urls': 'http://10.0.0.1:2380' }

/** A cluster of three, of which only the first member was read. Every question is answered with no. */
async function firstOfThree(flags: Record<string, string>): Promise<UnmanagedMembers> {
  const member = await started(1, flags, files)
  const { cluster } = compared(member, ...[2, 3].map((index) => ({ ...unmanagedMember(index), etcd: undefined })))
  const session = sampleSession({ cluster, emit: () => {}, ask: { confirm: () => Promise.resolve(false) } })
  return {
    session,
    etcds: new Map(member.etcd && [['s1', member.etcd]]),
    observed: { hosts: new Map() },
    store: undefined,
  }
}

test('one selected member of three is not treated as a cluster of one', async () => {
  const { session, etcds, observed } = await firstOfThree({ ...usualFlags(1, 'https'), ...plainPeers })
  expect(obstaclesOf(session.cluster, etcds, observed).map(({ message }) => message)).toEqual([
    'it uses TLS only for its clients',
  ])
})

test('a replacement is refused if it would lack the TLS of the other members', async () => {
  const members = await firstOfThree({ ...usualFlags(1, 'https'), ...plainPeers })
  await expect(confirmReplacement(members, 's3', { allowAccessChanges: true })).rejects.toThrow(
    'TLS only for its clients',
  )
})

test('a replacement that admits other clients needs consent', async () => {
  await confirmReplacement(await firstOfThree(usualFlags(1, 'http')), 's3', {})
  const members = await firstOfThree({ ...usualFlags(1, 'http'), 'vendor-filter': 'on' })
  await expect(confirmReplacement(members, 's3', {})).rejects.toMatchObject({ code: 'access-changes' })
  await confirmReplacement(members, 's3', { allowAccessChanges: true })
})
