import { chmodSync, renameSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { ClusterStatus, MemberStatus } from '#features/status/model.ts'
import { openPki } from '#pki/open.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, killHost, labReset, onHost, startHost, type NodeName } from '../../lab/lab.ts'
import { footprints } from '../support/footprint.ts'
import { newSite, type Site } from '../support/site.ts'
import { watch } from './watch.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

interface Asked extends Run {
  status: ClusterStatus
  of(name: string): MemberStatus
}

async function ask(at: Site = site, args: string[] = []): Promise<Asked> {
  const run = await runEtcdDeploy(['status', at.file, '--json', ...args], { timeoutMs: 60_000, env: at.env })
  // stdout contains one JSON object and nothing else.
  const status = JSON.parse(run.stdout) as ClusterStatus
  expect(run.code).toBe(status.exitCode)
  const of = (name: string): MemberStatus => {
    const found = status.members.find((member) => member.name === name)
    if (found === undefined) throw new Error(`no ${name} in ${run.stdout}`)
    return found
  }
  return { ...run, status, of }
}

async function table(): Promise<string> {
  const { stdout } = await runEtcdDeploy(['status', site.file], { timeoutMs: 60_000, env: site.env })
  return stdout
}

/** Repeats the query until the condition is true, because etcd notices changes only after a while. */
async function until(isSo: (asked: Asked) => boolean, withinS: number): Promise<Asked> {
  const endMs = performance.now() + withinS * 1000
  for (;;) {
    const asked = await ask()
    if (isSo(asked)) return asked
    if (performance.now() > endMs) throw new Error(`condition not met within ${withinS} s: ${asked.stdout}`)
    await sleep(1000)
  }
}

const allWell = ({ status }: Asked): boolean => status.exitCode === 0

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, settings: { 'quota-backend-bytes': '16MiB' } })
  site.edit({ ssh: { ...site.inventory.ssh, timeouts: { start: '60s', connect: '6s' } } })
})

afterAll(() => site.remove())

test('before up all members are stopped, and all changes are still to be made', async () => {
  const { status } = await ask()
  expect(status.deployed).toBe(false)
  expect(status.members.map(({ health }) => health)).toEqual(['stopped', 'stopped', 'stopped'])
  expect(new Set(status.drift.changes.map(({ host }) => host))).toEqual(new Set(hosts))
  expect(status.exitCode).toBe(1)
})

describe('a cluster', () => {
  beforeAll(async () => {
    const { code, stdout } = await site.run('up')
    expect(code, stdout).toBe(0)
  })

  test('a healthy cluster has one leader, all peer connections and no changes, and status modifies nothing', async () => {
    const before = await footprints(hosts)
    const { status } = await ask()
    expect(status).toMatchObject({ exitCode: 0, operation: null, certificatesDue: [], brokenLinks: [] })
    // The disk of the test machine may really be slow.
    expect(status.warnings.filter(({ code }) => code !== 'disk-slow')).toEqual([])
    expect(status.drift).toEqual({ notSeen: null, changes: [], refused: [] })
    expect(status.quorum).toEqual({ voters: 3, healthy: 3, needed: 2, survives: 1 })
    expect(status.members.filter(({ role }) => role === 'leader')).toHaveLength(1)
    expect(status.members.filter(({ role }) => role === 'voter')).toHaveLength(2)
    for (const member of status.members) {
      expect(member.links, member.name).toEqual(
        hosts.filter((host) => host !== member.name).map((to) => ({ to, up: true })),
      )
      expect(member).toMatchObject({ health: 'healthy', version: site.inventory.version, alarms: [] })
      expect(member.db?.quotaBytes).toBe(16 * 2 ** 20)
    }
    expect(await footprints(hosts)).toEqual(before)
  })

  test('the certificates in use are those of pki/', async () => {
    const store = await openPki(site.pki, site.inventory.cluster)
    const { status } = await ask()
    for (const { name, certificates } of status.members) {
      const serials = (['server', 'peer'] as const).map((kind) => store?.leaf(name, kind)?.serial)
      expect(certificates.map(({ seen }) => seen)).toEqual(['served', 'served'])
      expect(certificates.map(({ serial }) => serial)).toEqual(serials)
    }
  })

  test('needs three commands for each host, which run at the same time', async () => {
    const run = await runEtcdDeploy(['status', site.file, '--verbose'], { timeoutMs: 60_000, env: site.env })
    for (const host of hosts) {
      const commands = run.stderr.split('\n').filter((line) => line.includes(`${host}: ran `))
      expect(commands, run.stderr).toHaveLength(3)
      expect(commands).toContainEqual(expect.stringContaining('list the backups'))
    }
  })

  test('fits on 100 columns and shows the ID of each member', async () => {
    const shown = await table()
    const lines = shown.split('\n')
    expect(lines[0]).toBe('✔ test: 3 members, all healthy; survives 1 more failure')
    for (const host of hosts) expect(lines.filter((line) => line.startsWith(`${host} `))).toHaveLength(1)
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(100)
    const listed = await hostOutput('node1', 'etcdctl member list')
    for (const [, id = ''] of listed.matchAll(/^([0-9a-f]+),/gm)) expect(shown).toContain(id)
  })

  test('names the host and the file of a difference until up has corrected it', async () => {
    await hostOutput('node2', 'echo "# by hand" >>/etc/etcd/etcd.env')
    const { status } = await ask()
    expect(status.exitCode).toBe(4)
    expect(status.drift.changes.map(({ host, why }) => `${host} ${why}`)).toEqual([
      expect.stringMatching(/^node2 .*\/etc\/etcd\/etcd\.env/),
    ])
    expect(await table()).toMatch(/node2: .*\/etc\/etcd\/etcd\.env/)
    expect((await site.run('up')).code).toBe(0)
    expect((await ask()).status.exitCode).toBe(0)
  })

  test('names an unfinished operation and the command that finishes it', async () => {
    const finish = 'etcd-deploy rotate-certs --ca'
    const record = JSON.stringify({
      name: 'rotate-certs --ca',
      finish,
      since: '2026-01-01T00:00:00Z',
      controller: 'ana@laptop',
    })
    await hostOutput('node3', 'cat >/var/lib/etcd-deploy/etcd/operation.json', record)
    const { status } = await ask()
    const shown = await table()
    await hostOutput('node3', 'rm /var/lib/etcd-deploy/etcd/operation.json')
    expect(status.operation).toMatchObject({
      name: 'rotate-certs --ca',
      finish: `${finish} -i ${site.file}`,
      seenOn: ['node3'],
      claimed: true,
    })
    expect(status.exitCode).toBe(4)
    expect(shown).toContain(`finish it: ${finish}`)
  })

  test('without pki/ it shows certificates, but explains why it cannot check peer connections and differences', async () => {
    renameSync(site.pki, `${site.pki}-away`)
    try {
      const { status } = await ask()
      expect(status.members.map(({ certificates }) => certificates.map(({ seen }) => seen))).toEqual(
        hosts.map(() => ['served', 'served']),
      )
      expect(status.members.map(({ links }) => links)).toEqual([null, null, null])
      expect(status.drift.notSeen).toMatch(/pki/)
      expect(status.warnings.find(({ code }) => code === 'pki-missing')?.next.join()).toContain('adopt --convert')
      expect(status.exitCode).toBe(4)
    } finally {
      renameSync(`${site.pki}-away`, site.pki)
    }
  })

  test('with a pki/ that others can read it names the command that closes it', async () => {
    chmodSync(site.pki, 0o755)
    try {
      const { status } = await ask()
      expect(status.warnings).toContainEqual(
        expect.objectContaining({ code: 'pki-exposed', next: [`chmod -R go-rwx ${site.pki}`] }),
      )
    } finally {
      chmodSync(site.pki, 0o700)
    }
  })

  test('--watch prints a cluster without changes once, opens one connection to each host, and leaves no process', async () => {
    const logins = async (): Promise<number> =>
      Number(await hostOutput('node1', "journalctl --sync; journalctl -u ssh --grep 'Accepted ' -q | grep -c deploy"))
    const before = await logins()
    const watching = watch(site, '1s')
    await watching.until({ exitCode: 0 })
    // Nothing shows a round without a change, so this waits for several.
    await sleep(5000)
    expect((await logins()) - before).toBe(1)
    expect(watching.states().filter(({ exitCode }) => exitCode !== 0)).toEqual([])
    expect(watching.states().length).toBeLessThanOrEqual(2)
    expect(await watching.end()).toBe(130)
    for (const host of hosts)
      await expect.poll(() => hostOutput(host, 'pgrep -c -u deploy sshd || :'), { timeout: 10_000 }).toBe('0\n')
  })

  test('reports a peer connection that fails in one direction, although etcd calls the member healthy', async () => {
    // The rule resets connections, so etcd notices at once. It lets resets out, or the other members would keep their open connections.
    const rule = 'OUTPUT ! -o lo -p tcp --dport 2380 ! --tcp-flags RST RST -j REJECT --reject-with tcp-reset'
    await hostOutput('node1', `iptables -w -I ${rule}`)
    try {
      // Connections from the other members also fail until they have connected again.
      const isSo = ({ status: { brokenLinks, members } }: Asked): boolean =>
        brokenLinks.length === 2 &&
        brokenLinks.every(({ otherWay }) => otherWay === true) &&
        members.every(({ health }) => health === 'healthy')
      const { status } = await until(isSo, 60)
      await hostOutput('node2', 'etcdctl endpoint health --cluster')
      expect(status.brokenLinks).toEqual([
        { from: 'node1', to: 'node2', otherWay: true },
        { from: 'node1', to: 'node3', otherWay: true },
      ])
      expect(status.exitCode).toBe(1)
    } finally {
      await hostOutput('node1', `iptables -w -D ${rule}`)
    }
    await until(allWell, 30)
  })

  test('reports the health of a member without sshd, which the other members know', async () => {
    await hostOutput('node3', 'systemctl stop ssh.service; systemctl stop ssh.socket || :')
    const { status, of } = await ask()
    await hostOutput('node3', 'systemctl start ssh.service')
    expect(of('node3')).toMatchObject({ hostReached: false, health: 'healthy' })
    expect(of('node3').trouble).toMatch(/refused/)
    expect(status).toMatchObject({ exitCode: 1, quorum: { survives: 1 } })
  })

  test('reports a host without power as unreachable, with the reason, and --watch follows it until it is back', async () => {
    const watching = watch(site)
    await watching.until({ exitCode: 0 })
    await hostOutput('node2', 'systemctl stop etcd')
    await watching.until({ members: [{}, { health: 'stopped' }, {}] })
    await hostOutput('node2', 'systemctl start etcd')
    await watching.until({ exitCode: 0 })
    await killHost('node3')
    await watching.until({ members: [{ health: 'healthy' }, { health: 'healthy' }, { hostReached: false }] })
    const { status, of, seconds } = await until(({ status: { members } }) => members[2]?.health === 'unreachable', 30)
    const shown = await table()
    await startHost('node3')
    expect(of('node3').trouble).not.toBe('')
    expect(of('node1').health).toBe('healthy')
    expect(status).toMatchObject({ exitCode: 1, quorum: { voters: 3, healthy: 2, survives: 0 } })
    expect(shown).toMatch(/^✖ node3: unreachable: \S/m)
    expect(seconds).toBeLessThan(20)
    await watching.until({ exitCode: 0 })
    expect(await watching.end()).toBe(130)
  })

  test('with two of three members stopped it reports the quorum loss and the state of every member', async () => {
    for (const host of ['node2', 'node3'] as const) await hostOutput(host, 'systemctl stop etcd')
    const { status, of } = await until(({ of }) => of('node1').health === 'unhealthy', 20)
    expect(status.quorum).toMatchObject({ voters: 3, needed: 2 })
    expect(status.quorum.survives).toBeLessThan(0)
    expect([of('node2').health, of('node3').health]).toEqual(['stopped', 'stopped'])
    expect(await table()).toMatch(/^✖ test: quorum is lost: only node1 runs, and 2 of 3 must$/m)
    expect((await site.run('up')).code).toBe(0)
    await until(allWell, 20)
  })
})

test('reads the certificates of a host that forbids forwarding directly, and reports that they expire soon', async () => {
  await labReset(['node6'])
  const alone = await newSite({ nodes: ['node6'], cluster: 'alone', tls: { leafDays: 20 } })
  try {
    const up = await alone.run('up')
    expect(up.code, up.stdout).toBe(0)
    const { status, of } = await ask(alone)
    expect(of('node6').certificates.map(({ seen }) => seen)).toEqual(['served', 'served'])
    expect(status.certificatesDue.map(({ use }) => use).toSorted()).toEqual(['admin', 'peer', 'server'])
    expect(status.quorum.survives).toBe(0)
    expect(status.exitCode).toBe(4)
  } finally {
    alone.remove()
    await onHost('node6', 'systemctl disable --now etcd')
  }
})
