import { describe, expect, test } from 'vitest'

import { layoutOf, walDirOf } from '#deployed/layout.ts'
import { managedHeader, unitText } from '#deployed/service/unit.ts'
import type { UnmanagedMember } from '#etcd/found-member.ts'
import type { Cluster, Paths } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { runsOnDeletedData } from '#observe/data/member-data.ts'
import { checkForeignTraces } from '#observe/foreign/traces.ts'
import type { ObservedFile, ReachedHost, ObservedState } from '#observe/state.ts'
import { decideBootstrapState } from '#preflight/bootstrap-state.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { preflight } from '#preflight/hosts.ts'
import { startAdvice } from '#preflight/start-advice.ts'
import { coded } from '../../facts.ts'
import { errorsOf } from '../errors-of.ts'
import { away, cluster, host, stopped } from '../observe/samples.ts'

const names = ['node1', 'node2', 'node3']
const directory: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 0 }
const pki = { clusterId: 'cc', token: 'pki' }

/** Members that were created with the inventory `of`. Their data is in the directories of `data`. */
function deployed(of: Cluster, { runs = true, data: given }: { runs?: boolean; data?: Paths } = {}): ObservedState {
  const at = layoutOf(of)
  const hosts = of.nodes.map((node): [string, ReachedHost] => {
    const data = given ?? clusterOn(of, node).paths
    const files = new Map<string, ObservedFile>(
      ['', '/snap', ...(data.wal === undefined ? ['/wal'] : [])].map((below) => [
        `${data.data}/member${below}`,
        directory,
      ]),
    )
    files.set(at.unit, { ...directory, type: 'file', text: unitText(clusterOn(of, node), node, 252) })
    const walDir = walDirOf(clusterOn(of, node))
    const log = walDir === undefined ? {} : { ETCD_WAL_DIR: walDir }
    const environment = { ETCD_DATA_DIR: clusterOn(of, node).paths.data, ...log }
    const on = runs
      ? host(of, node.name, { process: { executable: '', upS: 90, environment } })
      : stopped(of, node.name)
    return [node.name, { ...on, files, walEntries: data.wal === undefined ? [] : ['member'] }]
  })
  return { hosts: new Map(hosts) }
}

function refusals(desired: Cluster, observed: ObservedState, joins?: string, only?: string) {
  const among = only === undefined ? undefined : new Set([only])
  const decided = decideBootstrapState(desired, observed, pki, 'fresh', joins, { on: among })
  return 'refused' in decided
    ? errorsOf(decided.refused).map(({ host: on, code, message, next }) => ({
        on,
        code,
        message,
        next: next.join('\n'),
      }))
    : []
}

describe('paths of a formed cluster were edited in the inventory', () => {
  const plain = cluster()
  const elsewhere = cluster({ paths: { data: '/data/etcd' } })
  const ownLog = cluster({ paths: { wal: '/fast/etcd' } })

  test.each<[string, Cluster, Cluster, string[], RegExp]>([
    [
      'paths.data',
      plain,
      elsewhere,
      ['/var/lib/etcd', 'paths.data', '/data/etcd'],
      /mkdir -p \/data\/etcd && \[ ! -e \/data\/etcd\/member \] && mv -T \/var\/lib\/etcd\/member \/data\/etcd\/member'/,
    ],
    [
      'a new paths.wal',
      plain,
      ownLog,
      ['/var/lib/etcd/member/wal', 'paths.wal', '/fast/etcd'],
      /mv -T \/var\/lib\/etcd\/member\/wal \/fast\/etcd\/member'/,
    ],
    [
      'a deleted paths.wal',
      ownLog,
      plain,
      ['/fast/etcd', 'no longer', 'paths.wal'],
      /mv -T \/fast\/etcd\/member \/var\/lib\/etcd\/member\/wal'/,
    ],
  ])('%s: one refusal shows both directories and the commands that move the data', (_, before, now, values, move) => {
    for (const runs of [true, false]) {
      const [refused, ...more] = refusals(now, deployed(before, { runs }))
      expect(more).toEqual([])
      expect(refused).toMatchObject({ on: 'node1, node2, node3', ...coded('data-path-changed', ...values) })
      expect(refused?.next).toMatch(move)
      expect(refused?.next).not.toMatch(/etcd-deploy down/)
    }
  })

  test('the advice for directories of single nodes names their keys and hosts', () => {
    const nodes = (data: string) => ({
      node1: { address: '10.0.0.1' },
      node2: { address: '10.0.0.2' },
      node3: { address: '10.0.0.3', paths: { data } },
    })
    const before = cluster({ nodes: nodes('/data/node3') })
    const [refused, ...more] = refusals(cluster({ nodes: nodes('/srv/node3') }), deployed(before))
    expect(more).toEqual([])
    expect(refused).toMatchObject({
      on: 'node3',
      ...coded('data-path-changed', 'running', '/data/node3', 'nodes.node3.paths.data', '/srv/node3'),
      next: expect.stringMatching(/^restore nodes.node3.paths.data in the inventory: '\/data\/node3'\n/),
    })
    expect(refused?.next).toMatch(/exec --sudo --on node3 -- .* mv -T \/data\/node3\/member \/srv\/node3\/member/)
    expect(refusals(before, deployed(before))).toEqual([])
  })

  test('the advice after the keys of several nodes were deleted names them again', () => {
    const names = ['node1', 'node2', 'node3']
    const before = cluster({
      nodes: Object.fromEntries(
        names.map((name, index) => [name, { address: `10.0.0.${index + 1}`, paths: { data: `/data/${name}` } }]),
      ),
    })
    expect(refusals(plain, deployed(before)).map(({ next }) => next.split('\n')[0])).toEqual(
      names.map((name) => `restore nodes.${name}.paths.data in the inventory: '/data/${name}'`),
    )
  })

  const commands = (...about: Parameters<typeof refusals>) =>
    refusals(...about).flatMap(({ next }) =>
      [...next.matchAll(/etcd-deploy (.*?)(?: -- .*)?$/gm)].map(([, words]) => words),
    )
  const turn = (name: string) => [`stop --on ${name}`, `exec --sudo --on ${name}`, `up --on ${name}`]

  test('a cluster that can spare a member keeps serving while the data moves', () => {
    expect(commands(elsewhere, deployed(plain))).toEqual(names.flatMap(turn))
    expect(commands(elsewhere, deployed(plain), undefined, 'node2')).toEqual(turn('node2'))
  })

  test('a stopped member moves first, and a lost one is repaired first', () => {
    const { hosts } = deployed(plain)
    const down = deployed(plain, { runs: false }).hosts.get('node3') ?? away
    expect(commands(elsewhere, { hosts: new Map(hosts).set('node3', down) })).toEqual([
      ...turn('node3').slice(1),
      ...turn('node1'),
      ...turn('node2'),
    ])
    const [refused] = refusals(elsewhere, { hosts: new Map(hosts).set('node3', away) })
    expect(refused?.next).toContain('after the repair of node3')
  })

  test('only a cluster that cannot spare a member is stopped, and a stopped one starts as a whole', () => {
    const nodes = { node1: { address: '10.0.0.1' }, node2: { address: '10.0.0.2' } }
    expect(commands(cluster({ nodes, paths: { data: '/data/etcd' } }), deployed(cluster({ nodes })))).toEqual([
      'stop --allow-downtime',
      'exec --sudo',
      'up',
    ])
    expect(commands(elsewhere, deployed(plain, { runs: false }))).toEqual(['exec --sudo', 'up'])
  })

  test('stopped members start once their data has been moved', () => {
    expect(refusals(elsewhere, deployed(plain, { runs: false, data: elsewhere.paths }))).toEqual([])
  })

  test('down refuses too, because it would not find the data', () => {
    const on = deployed(plain).hosts.get('node1') as ReachedHost
    expect(errorsOf(checkHostIsOurs(elsewhere, 'node1', on)).map(({ next }) => next)).toEqual([
      ["restore paths.data in the inventory: '/var/lib/etcd'"],
    ])
    expect(checkHostIsOurs(plain, 'node1', on)).toEqual([])
  })

  test('a warning lists the private keys that stay in the old paths.config', () => {
    const secured = cluster({ tls: { mode: 'mutual' } })
    const moved = cluster({ tls: { mode: 'mutual' }, paths: { config: '/srv/etcd' } })
    const warnings = (of: Cluster) =>
      preflight(of, deployed(secured), { isFormed: true })
        .filter(({ warning }) => warning)
        .map(({ error }) => error.message)
    expect(warnings(moved)).toContain(
      'the inventory sets paths.config to /srv/etcd; the private keys in /etc/etcd/tls and /etc/etcd-admin stay there',
    )
    expect(warnings(secured)).toEqual([])
  })
})

describe('another unit uses the settings of a member that is stopped', () => {
  const of = cluster()
  const at = layoutOf(of)
  const settings: ObservedFile = { ...directory, type: 'file', text: managedHeader(of) }
  const errors = (unit: readonly [string, ObservedFile][]) => {
    const formerUnit = '/etc/systemd/system/etcd-backup.service'
    const on = { ...stopped(of, 'node1'), formerUnit, files: new Map([[at.env, settings], ...unit]) }
    return errorsOf(checkForeignTraces(of, 'node1', on))
  }

  test('is accepted if the unit of the member also exists', () => {
    expect(errors([[at.unit, settings]])).toEqual([])
  })

  test('is the member under its previous service name if the unit of the member does not exist', () => {
    expect(errors([])).toMatchObject([coded('service-name-changed', 'etcd-backup.service', 'service.name')])
  })
})

describe('members that run on deleted data', () => {
  const of = cluster()
  const deleted = (which: readonly string[]): ObservedState => {
    const { hosts } = deployed(of)
    const changed = [...hosts].map(([name, on]): [string, ReachedHost] => {
      const { process } = on as ReachedHost
      if (process === undefined || !which.includes(name)) return [name, on as ReachedHost]
      return [name, { ...(on as ReachedHost), process: { ...process, dataIsDeleted: true } }]
    })
    return { hosts: new Map(changed) }
  }

  test.each([[['node2']], [names]])(
    '%j: the refusal asks for a snapshot first, then to rebuild one member at a time',
    (which) => {
      const [refused, ...more] = refusals(of, deleted(which))
      expect(more).toEqual([])
      expect(refused?.on).toBe(which.join(', '))
      expect(refused?.next).toMatch(/^save the data now, before any restart: etcd-deploy snapshot save FILE/)
      for (const name of which) expect(refused?.next).toContain(`etcd-deploy member replace ${name}`)
      expect(refused?.next).not.toMatch(/etcd-deploy down/)
    },
  )

  test('without the quorum to rebuild a member, no suggested command deletes the data of another member', () => {
    const observed = deleted(['node3'])
    const [refused] = refusals(of, { hosts: new Map(observed.hosts).set('node1', away) })
    expect(refused?.next.split('\n').at(-1)).toBe('  etcd-deploy snapshot restore --replace FILE')
  })

  test('with --on, the other members still count for the quorum, so no restore is advised', () => {
    const [refused] = refusals(of, deleted(['node2']), undefined, 'node2')
    expect(refused?.next.split('\n').at(-1)).toBe('  etcd-deploy member replace node2')
  })

  test('a stopped member is started before a restore is considered, and that start is not refused', () => {
    const down = deployed(of, { runs: false }).hosts.get('node1') ?? away
    const observed = { hosts: new Map(deleted(['node3']).hosts).set('node1', down) }
    expect(refusals(of, observed)[0]?.next).toMatch(/repair node1 [^]* member replace node3\nonly if /)
    expect(startAdvice(of, observed).line).toBe('etcd-deploy start --on node1')
    expect(refusals(of, observed, undefined, 'node1')).toEqual([])
  })

  test('do not prevent that another member is rebuilt', () => {
    expect(refusals(of, deleted(names), 'node1')).toEqual([])
  })

  test('are also found if the whole data directory was deleted', () => {
    const { hosts } = deployed(of)
    const on = hosts.get('node3') as ReachedHost
    const observed = { hosts: new Map(hosts).set('node3', { ...on, files: new Map([...on.files].slice(-1)) }) }
    expect(refusals(of, observed)[0]).toMatchObject({
      on: 'node3',
      code: 'data-deleted',
    })
  })

  test('do not include a member in a container, whose directories the host does not have', () => {
    const on = { ...(deployed(of).hosts.get('node3') as ReachedHost), files: new Map() }
    const own = clusterOn(of, 'node3')
    expect([on, { ...on, found: {} as UnmanagedMember }].map((each) => runsOnDeletedData(own, each))).toEqual([
      true,
      false,
    ])
  })
})
