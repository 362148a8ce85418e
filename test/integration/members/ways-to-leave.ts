import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { bundleOf } from '#pki/certificate.ts'
import { openPki } from '#pki/open.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { copyKeys, membersAdmitting } from '../support/copied-keys.ts'
import { clientsWith, expectAccepted } from '../support/expect-accepted.ts'
import { exportClient } from '../support/export-client.ts'
import { loseHost } from '../support/lose-host.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { eventsOf, eventText } from '../support/run-events.ts'
import { newSite, type Site, type SiteOptions } from '../support/site.ts'
import { untilHealthy } from '../support/until-healthy.ts'
import { listedMembers } from './members.ts'

interface Way {
  /** `third`: node1 and node2 stay, and must notice nothing. `majority`: only node1 stays. */
  leaves: 'third' | 'majority' | 'all'
  /** What happens to the hosts before the command. Returns the function that brings them back. */
  before?(leaving: NodeName[]): Promise<(() => Promise<unknown>) | void>
  /** Returns the run that must name the secrets. */
  leave(): Promise<Run>
  after?(run: Run, leaving: NodeName[], revive: () => Promise<unknown>): Promise<void>
  /** The host stays, and only its keys leave. */
  keepsHost?: true
}

let site: Site
/** The hosts of the inventory by the names of their nodes. */
let members: Record<string, NodeName>

/** In the order in which they can follow each other on one cluster. */
const ways = {
  'member remove': {
    leaves: 'third',
    leave: () => remove('node3'),
    after: () => expectNothingLeft('node3'),
  },
  'member remove of an unreachable host': {
    leaves: 'third',
    before: async () => {
      await plantMaintainTimer('node3')
      return loseHost('node3')
    },
    leave: () => remove('node3'),
    after: async (run, _, revive) => {
      expect(eventText(run)).not.toContain('gone from its host')
      expect(await statusOfLeft()).toEqual([4, ['node3']])
      await revive()
      const { next = [] } = eventsOf(run, 'warning').find(({ code }) => code === 'host-not-cleaned') ?? {}
      await hostOutput('node3', next.filter((line) => line.startsWith('  ')).join('\n'))
      expect(await runningOrSecret('node3')).toBe('')
      await done('member remove', labHost('node3').address)
      expect(await statusOfLeft()).toEqual([0, []])
    },
  },
  'member remove of a node that was deleted from the inventory': {
    leaves: 'third',
    before: async () => {
      await plantMaintainTimer('node3')
      setMembers({ node1: 'node1', node2: 'node2' })
    },
    leave: () => remove('node3'),
    after: async (run) => {
      expect(secretsIn(run)).toContain('maintain timer')
      await expectNothingLeft('node3')
    },
  },
  'member remove after etcdctl member remove': {
    leaves: 'third',
    before: async () => {
      const id = (await listedMembers('node1')).find(({ name }) => name === 'node3')?.id
      await untilHealthy(async () => (await onHost('node1', `${ofStaying} member remove ${id}`)).code === 0)
      await untilHealthy(async () => (await onHost('node1', `${ofStaying} endpoint health`)).code === 0)
      setMembers({ node1: 'node1', node2: 'node2' })
      expect(await statusOfLeft()).toEqual([4, ['node3']])
    },
    leave: () => remove('node3'),
    after: () => expectNothingLeft('node3'),
  },
  'member replace on a reinstalled host': {
    leaves: 'third',
    before: () => labReset(['node3']).then(() => {}),
    leave: () => done('member replace', 'node3', '--yes', '--no-snapshot'),
  },
  'a rename': {
    leaves: 'third',
    keepsHost: true,
    before: async () => setMembers({ node1: 'node1', node2: 'node2', renamed: 'node3' }),
    leave: () => done('member replace', 'renamed', '--yes', '--no-snapshot'),
  },
  'member replace --with': {
    leaves: 'third',
    before: () => labReset(['node4']).then(() => {}),
    leave: async () => {
      const [, , name = ''] = Object.keys(members)
      const run = await done('member replace', name, '--with', labHost('node4').address, '--yes', '--no-snapshot')
      setMembers({ ...members, [name]: 'node4' })
      return run
    },
    after: async () => {
      expect(await statusOfLeft()).toEqual([4, [labHost('node3').address]])
      await done('member remove', labHost('node3').address)
      await expectNothingLeft('node3')
    },
  },
  'recover with dead hosts': {
    leaves: 'majority',
    before: async (leaving) => {
      const revive = await loseHosts(leaving)
      await untilLeaderless('node1')
      return revive
    },
    leave: async () => {
      const run = await done('recover', '--yes', '--gone', Object.keys(members).slice(1).join(','))
      setMembers({ node1: 'node1' })
      return run
    },
    after: cleanUpReturned,
  },
  'a restore onto other hosts': {
    leaves: 'all',
    before: async (leaving) => {
      await done('snapshot save', join(site.folder, 'backup.db'))
      return loseHosts(leaving)
    },
    leave: async () => {
      const gone = Object.keys(members).join(',')
      await moveToOtherHost('restored')
      return done('snapshot restore', join(site.folder, 'backup.db'), '--replace', '--yes', '--gone', gone)
    },
    after: cleanUpReturned,
  },
  'down, and up on other hosts': {
    leaves: 'all',
    leave: async () => {
      const run = await done('down', '--yes')
      await moveToOtherHost('fresh')
      await done('up')
      return run
    },
  },
} satisfies Record<string, Way>

export const allScenarios = Object.keys(ways) as (keyof typeof ways)[]

interface Variant {
  inventory?: Partial<SiteOptions>
  env?: Record<string, string>
  /** What the output must name whenever a host leaves. */
  secrets?: RegExp
}

/** Lets hosts leave one cluster in these ways, and expects each time that copies of their keys stop working. */
export function testAccessEnds(names: readonly (keyof typeof ways)[], { inventory, env, secrets }: Variant = {}): void {
  beforeAll(async () => {
    members = { node1: 'node1', node2: 'node2', node3: 'node3' }
    await labReset(Object.values(members))
    const tls = { ...inventory?.tls, clients: { app: { cn: 'app' } } }
    site = await newSite({ nodes: Object.values(members), ...inventory, tls })
    Object.assign(site.env, env)
    await done('up')
    await exportClient(site, 'app')
  })

  afterAll(async () => {
    site.remove()
    await labReset(['node4'])
  })

  test.each(names)('after %s, the keys of the host are refused', { timeout: 400_000 }, async (name) => {
    const scenario: Way = ways[name]
    if (scenario.leaves !== 'all' && Object.keys(members).length < 3) await addThird()
    const hosts = Object.values(members)
    const staying = hosts.slice(0, { third: 2, majority: 1, all: 0 }[scenario.leaves])
    const leaving = hosts.slice(staying.length)
    const copies = await Promise.all(leaving.map(copyKeys))
    for (const { server, peer, admin } of copies) {
      await expectAccepted(hosts, admin)
      expect([await admitting(2379, server), await admitting(2380, peer)]).toEqual([hosts, hosts])
    }
    const app = await clientKey('app')

    const revive = (await scenario.before?.(leaving)) ?? (() => Promise.resolve())
    const run =
      scenario.leaves === 'third' ? await unnoticedBy(staying, () => scenario.leave()) : await scenario.leave()

    for (const [kind, key] of copies.flatMap((keys) => Object.entries(keys)))
      expect([await admitting(2379, key), await admitting(2380, key)], `the ${kind} key`).toEqual([[], []])
    const currentMembers = Object.values(members)
    const { peer } = await copyKeys(currentMembers[0] ?? 'node1')
    expect([await admitting(2379, app), await admitting(2380, peer)]).toEqual([currentMembers, currentMembers])
    if (secrets !== undefined && scenario.keepsHost !== true) expect(secretsIn(run), eventText(run)).toMatch(secrets)
    await scenario.after?.(run, leaving, revive)
  })
}

const ofStaying = `etcdctl --endpoints https://${labHost('node1').address}:2379,https://${labHost('node2').address}:2379`

async function done(...command: string[]): Promise<Run> {
  const run = await site.run(command, { timeoutMs: 240_000 })
  expect(run.code, eventText(run)).toBe(0)
  return run
}

function setMembers(hosts: typeof members): void {
  members = hosts
  const nodes = Object.entries(hosts).map(([name, host]) => [name, { address: labHost(host).address }] as const)
  site.edit({ nodes: Object.fromEntries(nodes) })
}

async function remove(name: string): Promise<Run> {
  const run = await done('member remove', name, '--yes', '--no-snapshot')
  setMembers({ node1: 'node1', node2: 'node2' })
  return run
}

async function addThird(): Promise<void> {
  setMembers({ ...members, node3: 'node3' })
  await done('member add', 'node3', '--yes')
}

async function moveToOtherHost(name: string): Promise<void> {
  const host = (['node4', 'node3', 'node2'] as const).find((each) => !Object.values(members).includes(each)) ?? 'node5'
  await labReset([host])
  setMembers({ [name]: host })
}

async function loseHosts(hosts: NodeName[]): Promise<() => Promise<unknown>> {
  const revivals = await Promise.all(hosts.map(loseHost))
  return () => Promise.all(revivals.map((revive) => revive()))
}

async function cleanUpReturned(_: Run, leaving: NodeName[], revive: () => Promise<unknown>): Promise<void> {
  await revive()
  for (const host of leaving) {
    await done('member remove', labHost(host).address)
    await expectNothingLeft(host)
  }
}

/** Expects that these members keep their processes, and that their clients lose no request. */
async function unnoticedBy(hosts: NodeName[], leave: () => Promise<Run>): Promise<Run> {
  const processes = () => Promise.all(hosts.map((host) => hostOutput(host, 'systemctl show etcd -p MainPID')))
  const before = await processes()
  const recorder = await startRecorder({ ...clientsWith(hosts, await clientKey('admin')), writers: 1 })
  try {
    const run = await leave()
    expectUnharmed(await recorder.stop())
    expect(await processes()).toEqual(before)
    return run
  } finally {
    recorder.abandon()
  }
}

async function clientKey(name: string): Promise<Tls> {
  const store = (await openPki(site.pki, site.inventory.cluster)) ?? expect.fail()
  const { certificate, key } = store.leaf(name, 'client') ?? expect.fail()
  return { ca: bundleOf(store.clientTrust()), cert: certificate.pem, key: key.reveal() }
}

function admitting(port: number, key: Tls): Promise<NodeName[]> {
  return membersAdmitting(Object.values(members), port, key)
}

function secretsIn(run: Run): string {
  return eventsOf(run, 'warning')
    .flatMap(({ code, next = [] }) => (code === 'secrets-to-change' ? next : []))
    .join('\n')
}

/** Returns the exit code of `status`, and the hosts that it names as not cleaned up. */
async function statusOfLeft(): Promise<[number | null, (string | null)[]]> {
  const { code, stdout } = await site.run('status')
  const { warnings } = JSON.parse(stdout) as ClusterStatus
  const hosts = warnings.filter((each) => each.code === 'host-not-cleaned').map(({ host }) => host)
  if (hosts.length === 0) expect(code, stdout).toBe(0)
  return [code, hosts]
}

/** The files of `maintain --install`, as root has run it on that host. */
async function plantMaintainTimer(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `cd /etc/systemd/system && name=etcd-deploy-maintain-test
     printf '[Timer]\\nOnCalendar=yearly\\n[Install]\\nWantedBy=timers.target\\n' >$name.timer
     printf '[Service]\\nExecStart=/bin/true\\n' >$name.service
     mkdir -p /etc/etcd-deploy && echo A=b >/etc/etcd-deploy/$name.env && systemctl enable --now $name.timer`,
  )
}

function runningOrSecret(host: NodeName): Promise<string> {
  return hostOutput(
    host,
    `systemctl list-units --no-legend --state=active,activating 'etcd*'; pgrep -x etcd
     find /etc/systemd/system -name 'etcd*'
     find /etc/etcd* /var/lib/etcd-deploy /var/cache/etcd-backup -type f ! -name '*.sh' 2>/dev/null; :`,
  )
}

async function expectNothingLeft(host: NodeName): Promise<void> {
  expect(await runningOrSecret(host)).toBe('')
  const remainingFiles = await hostOutput(
    host,
    'ls -d /etc/etcd* /var/lib/etcd-deploy/* /var/lib/etcd/member 2>/dev/null; :',
  )
  expect(remainingFiles).toBe('')
}
