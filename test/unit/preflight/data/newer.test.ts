import { expect, test } from 'vitest'

import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { ObservedFile, ObservedHost, ReachedHost } from '#observe/state.ts'
import { checkNewerData } from '#preflight/data/newer.ts'
import { cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'

const of = cluster()
const folder: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 0 }
const files = new Map([['/var/lib/etcd/member', folder]])
const withData = (name: string): ReachedHost => ({ ...stopped(of, name), files })
const withoutData = (name: string): ReachedHost => ({ ...stopped(of, name), files: new Map() })

/** The nodes that `member add` must refuse, if etcd lists only some of the three members. */
function kept(listed: readonly string[], unlisted: (name: string) => ReachedHost = withData): string[] {
  const members: MemberEntry[] = memberEntries(of).filter(({ name }) => listed.includes(name))
  const hosts = new Map(
    of.nodes.map(({ name }): [string, ObservedHost] => [
      name,
      listed.includes(name) ? host(of, name, { files, etcd: etcd(of, name, { members }) }) : unlisted(name),
    ]),
  )
  return of.nodes.filter((node) => checkNewerData(of, node, { hosts }).length > 0).map(({ name }) => name)
}

test('refuses to add nodes whose data may be newer if a member lists only itself', () => {
  expect(kept(['node3'])).toEqual(['node1', 'node2'])
})

test('accepts the list of a majority, because a removed member has no newer data', () => {
  expect(kept(['node1', 'node2'])).toEqual([])
})

test('hosts without data can be added', () => {
  expect(kept(['node3'], withoutData)).toEqual([])
  expect(kept(['node3'], (name) => ({ ...withData(name), formed: undefined }))).toEqual([])
})

test('all unlisted hosts get the same advice, which has a choice for each host, and no shell code', () => {
  const members = memberEntries(of).filter(({ name }) => name === 'node3')
  const hosts = new Map<string, ObservedHost>([
    ['node1', withData('node1')],
    ['node2', withData('node2')],
    ['node3', host(of, 'node3', { files, etcd: etcd(of, 'node3', { members }) })],
  ])
  const [first, second] = of.nodes.flatMap((node) => checkNewerData(of, node, { hosts })).map(({ error }) => error)
  expect(first?.next).toEqual([
    expect.stringMatching(/may have writes that the other lacks.*emergencies\.md$/),
    ...of.nodes.map(({ name }) => `to keep the data of ${name}: etcd-deploy recover --from ${name}`),
  ])
  expect([second?.message, second?.next]).toEqual([first?.message, first?.next])
})
