import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { Inventory } from '#inventory/define.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { eventsOf, expectDone, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { untilAllHealthy, untilHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3', 'node4']
const address = (host: NodeName): string => labHost(host).address
const backup = { every: '1d', copyWith: ['true', '{file}'], secrets: { token: { env: 'TEST_TOKEN' } } }
let site: Site

interface Cause {
  /** Returns the function that removes the cause. */
  arrange(): () => void
  message: RegExp
  /** Options that the command does not get. */
  without?: string
}

const causes = {
  'no passphrase': { arrange: () => unset('TEST_PASSPHRASE'), message: /TEST_PASSPHRASE is not set/ },
  'no backup secret': { arrange: () => unset('TEST_TOKEN'), message: /TEST_TOKEN is not set/ },
  'no binaries': {
    arrange: () => edited({ binaries: { file: join(site.folder, 'gone.tar.gz') } }),
    message: /gone\.tar/,
  },
  'a read-only pki/': { arrange: () => readOnly(join(site.pki, 'test')), message: /write.*pki\/test/ },
  'a read-only directory for clients': {
    arrange: () => readOnly(join(site.pki, 'test/clients')),
    message: /files for clients/,
  },
  'a read-only directory for records': {
    arrange: () => readOnly(join(site.folder, '.etcd-deploy')),
    message: /operation record/,
  },
  'a read-only inventory': { arrange: () => readOnly(site.file), message: /edits the inventory/ },
  'no terminal for a question': { arrange: () => () => {}, without: '--yes', message: /--yes/ },
  'no terminal for the downtime': { arrange: () => () => {}, without: '--allow-downtime', message: /--allow-downtime/ },
  'an unknown key of a client machine': {
    arrange: () => {
      const knownHosts = join(site.folder, 'empty_known_hosts')
      const deliver = { to: [{ host: address('node4'), knownHosts }], directory: '/etc/app' }
      return edited({ tls: { ...site.inventory.tls, clients: { app: { cn: 'app', deliver } } } })
    },
    message: /known_hosts/,
  },
} satisfies Record<string, Cause>

function unset(name: string): () => void {
  const value = site.env[name] ?? ''
  site.env[name] = ''
  return () => void (site.env[name] = value)
}

function edited(keys: Partial<Inventory>): () => void {
  const before = site.inventory
  site.edit(keys)
  return () => {
    site.inventory = before
    site.edit({})
  }
}

/** Modes do not stop root. */
function readOnly(path: string): () => void {
  if (!existsSync(path)) mkdirSync(path, 0o700)
  const [program, lock, unlock] = process.getuid?.() === 0 ? ['chattr', '+i', '-i'] : ['chmod', 'u-w', 'u+w']
  execFileSync(program, [lock, path])
  return () => void execFileSync(program, [unlock, path])
}

const nodesOf = (...names: NodeName[]) => Object.fromEntries(names.map((name) => [name, { address: address(name) }]))

type Row = [command: string, causes: (keyof typeof causes)[], keys?: () => Partial<Inventory>]

function expectNoChanges(rows: readonly Row[]): void {
  const cells = rows.flatMap(([command, names, keys]) => names.map((cause) => ({ command, cause, keys })))
  test.each(cells)('$command, with $cause', async ({ command, cause: name, keys }) => {
    const cause: Cause = causes[name]
    const restore = edited(keys?.() ?? {})
    const remove = cause.arrange()
    const state = async () => [await footprints(hosts), readFileSync(site.file, 'utf8'), revisions()]
    try {
      const before = await state()
      const [first = '', second = '', ...rest] = command.split(' ').filter((word) => word !== cause.without)
      const hasTwoWords = ['member', 'tls', 'certs'].includes(first)
      const run = await site.run(
        hasTwoWords ? [`${first} ${second}`, ...rest] : [first, second, ...rest].filter(Boolean),
      )
      expect([run.code, problemText(run)]).toEqual([expect.toBeOneOf([1, 2, 3]), expect.stringMatching(cause.message)])
      expect(await state()).toEqual(before)
      expect(existsSync(join(site.folder, '.etcd-deploy/test.operation.json'))).toBe(false)
    } finally {
      remove()
      restore()
    }
  })
}

const revisions = (): string[] => readdirSync(join(site.pki, 'test')).filter((name) => /^\d+$/.test(name))

function onCluster(keys: Partial<Inventory>): void {
  beforeAll(async () => {
    await labReset(hosts)
    site = await newSite({ nodes: ['node1'] })
    Object.assign(site.env, { TEST_PASSPHRASE: 'passphrase', TEST_TOKEN: 'token' })
    site.edit({ backup, ...keys })
    await expectDone(site.run('up'))
  })
  afterAll(() => site.remove())
}

const pki = { passphrase: { env: 'TEST_PASSPHRASE' } }

describe('no host changes without TLS', () => {
  onCluster({ tls: { mode: 'off', pki } })
  expectNoChanges([
    [
      'tls enable --yes --allow-downtime',
      [
        'no passphrase',
        'no backup secret',
        'a read-only pki/',
        'a read-only directory for clients',
        'a read-only inventory',
        'no terminal for the downtime',
        'an unknown key of a client machine',
      ],
    ],
  ])
})

describe('no host changes with TLS', { timeout: 120_000 }, () => {
  onCluster({ tls: { pki, certificates: 'shared' }, nodes: nodesOf('node1', 'node2') })
  const otherSettings = () => ({
    tls: { ...site.inventory.tls, sans: ['a.test'] },
    settings: { 'snapshot-count': 999 },
  })
  const moreNodes = () => ({ nodes: nodesOf('node1', 'node2', 'node3') })
  const issuing = ['no passphrase', 'a read-only pki/'] as const
  const records = 'a read-only directory for records'
  expectNoChanges([
    ['up --allow-downtime', [...issuing, 'no backup secret', 'no binaries'], otherSettings],
    ['down --yes', ['a read-only pki/', 'no terminal for a question']],
    ['member add node3', [...issuing, 'no backup secret', 'no binaries', records], moreNodes],
    ['member remove node2 --yes', [...issuing, 'a read-only inventory', 'no terminal for a question']],
    [`member replace node2 --with ${address('node3')} --yes`, [...issuing, 'no binaries', records]],
    [
      'change-ip node2 --peer-port 2390 --yes --allow-downtime',
      ['no backup secret', 'no binaries', 'a read-only inventory', 'no terminal for the downtime'],
    ],
    ['rotate-certs', [...issuing, 'an unknown key of a client machine']],
    [
      'rotate-certs --ca --allow-downtime',
      [
        ...issuing,
        'a read-only directory for clients',
        'no terminal for the downtime',
        'an unknown key of a client machine',
      ],
    ],
    ['upgrade 3.6.19 --yes --allow-downtime', ['no binaries']],
    ['exec --rolling --allow-downtime -- true', [records, 'no terminal for the downtime']],
  ])

  test('space --reclaim asks before it compacts', async () => {
    const [, revision] = /"revision":(\d+)/.exec(await hostOutput('node1', 'etcdctl put a old -w json')) ?? []
    await hostOutput('node1', 'etcdctl put a new')
    const before = await footprints(hosts)
    const run = await site.run('space --reclaim --allow-downtime')
    expect([run.code, problemText(run)]).toEqual([3, expect.stringContaining('--yes')])
    expect(await footprints(hosts)).toEqual(before)
    expect(await hostOutput('node1', `etcdctl get a --rev ${revision} --print-value-only`)).toBe('old\n')
  })

  describe('without quorum', () => {
    const isHealthy = async () => (await onHost('node1', 'etcdctl --command-timeout=2s get a')).code === 0
    beforeAll(async () => {
      await setAddresses('node2', [otherAddress('node2')])
      await untilHealthy(async () => !(await isHealthy()))
    })
    afterAll(async () => {
      await setAddresses('node2', [address('node2')])
      await untilAllHealthy('node1')
    })
    expectNoChanges([
      [
        `change-ip node2 ${otherAddress('node2')} --yes`,
        ['no passphrase', 'a read-only inventory', 'no terminal for a question'],
      ],
    ])
  })

  test('up and run ask about the downtime before they change a host', async () => {
    const playbook = join(site.folder, 'playbook.ts')
    const stages = "[stage('files', [certificates]), stage('restarts', [rollingRestart])]"
    const imports = "import { certificates, rollingRestart, stage } from 'etcd-deploy'"
    writeFileSync(playbook, `${imports}\nexport default { name: 'own', stages: ${stages} }\n`)
    const [before, restore] = [await footprints(hosts), edited(otherSettings())]
    const codes = [(await site.run('up')).code, (await site.run(['run', playbook])).code]
    restore()
    expect([codes, await footprints(hosts)]).toEqual([[3, 3], before])
    await expectDone(site.run('up'))
  })

  test('member add checks all its nodes before it adds the first', async () => {
    await hostOutput('node4', 'mkdir -p /var/lib/etcd/member/snap /var/lib/etcd/member/wal')
    const [before, restore] = [await footprints(hosts), edited({ nodes: nodesOf(...hosts) })]
    const run = await site.run(['member add', 'node3', 'node4'])
    restore()
    expect([run.code, await footprints(hosts)]).toEqual([3, before])
  })

  test('certs revoke changes nothing in pki/ if the hosts refuse it, and needs no side feature', async () => {
    const certs = (...args: string[]) =>
      runEtcdDeploy(['certs', ...args, '-i', site.file], { cwd: site.folder, env: site.env, timeoutMs: 60_000 })
    expect((await certs('issue', 'old')).code).toBe(0)
    const [record, before] = [join(site.folder, '.etcd-deploy/test.operation.json'), revisions()]
    writeFileSync(record, JSON.stringify({ name: 'change-ip', finish: 'etcd-deploy change-ip' }))
    const { code } = await certs('revoke', 'old')
    rmSync(record)
    expect([code, revisions()]).toEqual([3, before])
    const removals = [causes['no backup secret'].arrange(), causes['no binaries'].arrange()]
    const codes = [(await certs('revoke', 'old', '--allow-downtime')).code, (await site.run('rotate-certs')).code]
    for (const remove of removals) remove()
    expect(codes).toEqual([0, 0])
  })

  test('start and up bring the members back without the secret of the backups', async () => {
    unset('TEST_TOKEN')
    for (const command of ['start', 'up']) {
      await expectDone(site.run(['stop', '--yes']))
      await expectDone(site.run(command))
      await expectHealthy('node1')
    }
    await hostOutput('node1', 'grep -rx token /etc/etcd*')
  })

  test('up starts the members without the passphrase that only a new client needs', async () => {
    await expectDone(site.run(['stop', '--yes']))
    const removals = [
      unset('TEST_PASSPHRASE'),
      edited({ tls: { ...site.inventory.tls, clients: { app: { cn: 'app' } } } }),
    ]
    const run = await site.run('up')
    for (const remove of removals) remove()
    expect([run.code, run.stdout]).toEqual([0, expect.stringContaining('no certificate is issued for app')])
    await expectHealthy('node1')
  })

  test('member replace ends without that secret, and although a timer fails', async () => {
    await hostOutput('node3', 'mkdir -p /var/backups; touch /var/backups/etcd')
    const run = await site.run(['member replace', 'node2', '--with', address('node3'), '--yes'])
    const warnings = eventsOf(run, 'warning').map(({ message }) => message)
    expect([run.code, warnings.join('\n')]).toEqual([0, expect.stringMatching(/TEST_TOKEN[^]*timers for backups/)])
    await expectHealthy('node3')
    expect(existsSync(join(site.folder, '.etcd-deploy/test.operation.json'))).toBe(false)
  })
})
