import { expect, test } from 'vitest'

import { setAsideAt } from '#observe/data/archived-data.ts'
import type { ReachedHost } from '#observe/state.ts'
import { away, cluster, stopped } from '../samples.ts'

const of = cluster({ paths: { wal: '/srv/wal' } })
const on = (name: string, dataEntries: string[], walEntries: string[] = []): ReachedHost => ({
  ...stopped(of, name),
  dataEntries,
  walEntries,
})
const [old, now, later] = ['member.2025-01-01T000000Z', 'member.2026-11-21T175000Z', 'member.2026-11-21T175001Z']

test('finds the newest renamed data and WAL, and groups hosts with the same directories', () => {
  const hosts = new Map([
    ['node1', on('node1', ['lost+found', now, old, 'notes'], [now])],
    ['node2', on('node2', [now], [now])],
    ['node3', on('node3', [later, 'member.saved'], ['member'])],
  ])
  expect(setAsideAt(of, { hosts })).toEqual([
    { hosts: ['node1', 'node2'], folders: [`/var/lib/etcd/${now}`, `/srv/wal/${now}`] },
    { hosts: ['node3'], folders: [`/var/lib/etcd/${later}`] },
  ])
})

test('finds nothing if a host has no renamed data or is unreachable', () => {
  const hosts = new Map([
    ['node1', on('node1', ['member'])],
    ['node2', away],
  ])
  expect(setAsideAt(of, { hosts })).toEqual([])
})
