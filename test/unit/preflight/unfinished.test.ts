import { describe, expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import type { ObservedHost } from '#observe/state.ts'
import { abortLine, checkUnfinished, mayAdviseRecover, unfinishedOperation } from '#preflight/unfinished.ts'
import { away, cluster, host } from '../observe/samples.ts'

const record: OperationRecord = {
  name: 'rotate-certs --ca',
  args: {},
  finish: 'etcd-deploy rotate-certs --ca',
  since: '2026-11-20T10:00:00Z',
  controller: 'ana@laptop',
  told: [],
}

describe('an unfinished operation', () => {
  test.each([
    ['up and similar commands', undefined],
    ['another operation', 'change-ip node2'],
  ])('refuses %s, and shows the command that finishes it', (_, own) => {
    const [problem, ...more] = checkUnfinished(record, own)
    expect(problem?.warning).toBeUndefined()
    expect(problem?.error).toMatchObject({
      exitCode: 3,
      answered: 'started at 2026-11-20T10:00:00Z by ana@laptop',
      next: ['finish it: etcd-deploy rotate-certs --ca', 'or roll it back: etcd-deploy rotate-certs --ca --abort'],
    })
    expect(more).toEqual([])
  })

  test('shows how to continue without a host only if that host cannot be read', () => {
    const observed = { hosts: new Map([['node3', away]]) }
    expect(checkUnfinished(record, undefined, observed)[0]?.error.next.at(-1)).toBe(
      'or, if the host of node3 is permanently lost: etcd-deploy member replace node3 --with ADDRESS, or etcd-deploy member remove node3',
    )
  })

  test('shows how to cancel an add, because the new host may be lost', () => {
    const observed = { hosts: new Map([['node4', away]]) }
    const nextOf = (name: string) => {
      const finish = `etcd-deploy ${name} node4`
      return checkUnfinished({ ...record, name, finish, args: { node: 'node4' } }, undefined, observed)[0]?.error.next
    }
    expect(nextOf('member add')).toEqual([
      'finish it: etcd-deploy member add node4',
      'or cancel it, if it has changed nothing yet: etcd-deploy member add node4 --abort',
      'or, if the host of node4 is permanently lost: etcd-deploy member remove node4',
    ])
    expect(nextOf('member remove')).toEqual([
      'finish it: etcd-deploy member remove node4',
      'or cancel it, if it has changed nothing yet: etcd-deploy member remove node4 --abort',
    ])
  })

  test.each([
    ['tls enable', 'etcd-deploy tls enable --continue -i prod.ts', 'etcd-deploy tls enable --abort'],
    ['rotate-certs --ca', 'etcd-deploy rotate-certs --ca --abort --continue', undefined],
    ['snapshot restore', 'etcd-deploy snapshot restore s.db', undefined],
    ['an operation of a later release', 'etcd-deploy new', 'etcd-deploy new --abort'],
    ['upgrade', '', undefined],
  ])('the command that cancels %s, which "%s" finishes, is %s', (name, finish, line) => {
    expect(abortLine({ name, finish })).toBe(line)
  })

  test('allows its own command, and the operation for which it is paused', () => {
    expect(checkUnfinished(record, record.name)).toEqual([])
    expect(checkUnfinished(record, ['member remove', record.name])).toEqual([])
  })
})

test('refuses nothing without an unfinished operation', () => {
  expect(checkUnfinished(undefined, undefined)).toEqual([])
})

test('uses the record of the controller, or else that of any host', () => {
  const of = cluster()
  const onHosts = { ...record, name: 'of a host' }
  const hosts = new Map([
    ['node1', host(of, 'node1')],
    ['node2', host(of, 'node2', { operation: onHosts })],
    ['node3', away],
  ] as const)
  expect(unfinishedOperation({ hosts }, undefined)).toEqual(onHosts)
  expect(unfinishedOperation({ hosts }, record)).toBe(record)
  expect(unfinishedOperation({ hosts: new Map([['node1', host(of, 'node1')]]) }, undefined)).toBeUndefined()
})

test('if no host has the record any more, another controller has finished the operation', () => {
  const of = cluster()
  const [one, two] = [host(of, 'node1'), host(of, 'node2')]
  const observed = (...hosts: ObservedHost[]) => ({
    hosts: new Map(hosts.map((on, index) => [`node${index + 1}`, on])),
  })
  const placed = { ...record, onHosts: true as const }
  expect(unfinishedOperation(observed(one, two), placed)).toBeUndefined()
  // The operation may have just started, or another host may still have its record.
  expect(unfinishedOperation(observed(one, two), record)).toEqual(record)
  expect(unfinishedOperation(observed(one, away), placed)).toEqual(placed)
  expect(unfinishedOperation(observed(one, { ...two, operation: record }), placed)).toEqual(placed)
})

test.each([
  ['recover', true],
  ['snapshot restore --replace', false],
  ['upgrade', true],
])('during an unfinished %s with data on one host, advice may name recover: %s', (name, expected) => {
  const unfinished = { ...record, name, args: { onHost: { host: 'node1' } } }
  expect(mayAdviseRecover(unfinished, () => ({ kind: 'lost' }))).toBe(expected)
})
