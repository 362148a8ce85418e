import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { worded } from '../../facts.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, killHost, labReset, onHost, pauseHost, unpauseHost, type NodeName } from '../../lab/lab.ts'
import { startEtcdDeploy } from '../kill/started.ts'
import { bootHost } from '../support/boot-host.ts'
import { expectRepaired, readTemporaryOn } from '../support/expect-repaired.ts'
import { footprints } from '../support/footprint.ts'
import { expectReported, eventsOf, problemsOf, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import { untilHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

/** The first tests form the cluster that the later ones use. */
let site: Site
afterAll(() => site.remove())

describe('in a new cluster', () => {
  test.each([
    ['a clock that is a day behind', '1 day ago', 'node2'],
    ['a clock that is a day ahead', '1 day', 'node1'],
  ] as const)('%s: up warns, and issues certificates that are valid on all hosts', async (fault, shift, slow) => {
    const fake = '/usr/local/sbin/date'
    await freshSite()
    onTestFinished(() => site.remove())
    await hostOutput('node2', `printf '#!/bin/sh\\nexec /bin/date -d "${shift}" "$@"\\n' >${fake}; chmod 755 ${fake}`)
    const run = await site.run('up')
    expect(run.code, run.stdout).toBe(0)
    const [warning] = eventsOf(run, 'warning')
    expect(warning).toMatchObject({
      code: 'clocks-differ',
      host: 'node2',
      ...worded(/ 2[34] h \d+ min .*node1, node3/),
    })
    expectReported(fault, run)
    const { certificate } = (await openSiteStore(site)).leaf('node1', 'peer') ?? {}
    const slowest = Date.parse((await hostOutput(slow, 'date -Is')).trim())
    expect(certificate?.notBefore.getTime()).toBeLessThan(slowest)
    await hostOutput('node2', `rm ${fake}`)
    await expectRepaired(site)
  })

  test('a host that loses power while it receives the binaries has no incomplete file', async () => {
    await freshSite()
    // Limits the speed, so that the host can lose power during the transfer.
    const slow = '/usr/local/sbin/gzip'
    await hostOutput('node3', `printf '#!/bin/sh\\nsleep 60\\n' >${slow} && chmod 755 ${slow}`)
    const running = site.run('up')
    await until('node3', 'ls /opt/etcd/bin/.files.etcd-deploy.*/etcd')
    await killHost('node3')
    const run = await running
    expect(run.code, run.stdout).toBe(1)
    expectReported('a host that loses power while it receives the binaries', run)
    await bootHost('node3')
    expect(await readTemporaryOn('node3')).not.toBe('')
    expect(await hostOutput('node3', `rm ${slow}; ls /opt/etcd/bin`)).toBe('')
  })

  test('up reports a host that loses power while its member starts, and succeeds once it is back', async () => {
    const running = site.run('up')
    await until('node3', 'pidof etcd')
    await killHost('node3')
    const run = await running
    expect(run.code, run.stdout).toBe(1)
    expect(problemText(run)).toMatch(/^node3\n/m)
    expectReported('a host that loses power while its member starts', run)
    await bootHost('node3')
    await expectRepaired(site)
  })

  async function freshSite(): Promise<void> {
    await labReset(hosts)
    site = await newSite({ nodes: hosts })
  }
})

describe('in a running cluster', () => {
  let changes = 0

  beforeAll(async () => {
    site.edit({ ssh: { ...site.inventory.ssh, timeouts: { connect: '6s' } } })
    await hostOutput('node1', 'etcdctl put kept through-it-all')
  })

  test('if a host is switched off, up changes no member', async () => {
    await killHost('node3')
    onTestFinished(() => bootHost('node3'))
    const run = await expectUnchanged()
    expectReported('a host that is switched off', run)
    await bootHost('node3')
    await untilHealthy(async () => (await onHost('node3', 'etcdctl endpoint health --cluster')).code === 0)
  })

  test('if a host is frozen, up changes no member, and succeeds once the hosts are back', async () => {
    await pauseHost('node3')
    onTestFinished(() => unpauseHost('node3').catch(() => {}))
    const run = await expectUnchanged()
    expect(run.seconds).toBeLessThan(30)
    expectReported('a frozen host', run)
    await unpauseHost('node3')
    await expectAll()
  })

  test('if a host freezes while its member restarts, up does not touch the others', { timeout: 300_000 }, async () => {
    anotherSetting()
    const controller = startEtcdDeploy(['up', '-i', site.file, '--json'], site.env)
    const [, name] = await controller.printed(/"host":"(\w+)","what":"[^"]*","state":"stopping"/)
    const frozen = name as NodeName
    await pauseHost(frozen)
    onTestFinished(() => unpauseHost(frozen).catch(() => {}))
    const others = hosts.filter((host) => host !== frozen)
    const before = await footprints(others)
    const run = await controller.ended
    expect(run.code, run.output).toBe(1)
    expect(problemsOf(run)).toMatchObject([{ host: frozen, code: 'connection-lost' }])
    expect(await footprints(others)).toEqual(before)
    expect(await hostOutput(others[0] ?? 'node1', 'etcdctl get kept')).toBe('kept\nthrough-it-all\n')
    expectReported('a host that freezes while its member restarts', run)
    await unpauseHost(frozen)
    await expectAll()
  })

  /** Changes the settings of all members and expects `up` to refuse before the first change. */
  async function expectUnchanged(): Promise<Run> {
    anotherSetting()
    const before = await footprints(['node1', 'node2'])
    const run = await site.run('up')
    expect(run.code, run.stdout).toBe(1)
    expect(problemsOf(run).map(({ host }) => host)).toEqual(['node3'])
    expect(eventsOf(run, 'change-begin')).toEqual([])
    expect(await footprints(['node1', 'node2'])).toEqual(before)
    return run
  }

  function anotherSetting(): void {
    site.edit({ settings: { 'snapshot-count': 10_000 + ++changes } })
  }

  async function expectAll(): Promise<void> {
    await expectRepaired(site)
    for (const host of hosts) expect(await hostOutput(host, 'etcdctl get kept')).toBe('kept\nthrough-it-all\n')
  }
})

async function until(host: NodeName, command: string): Promise<void> {
  await hostOutput(host, `timeout 90 sh -c 'until ${command} >/dev/null 2>&1; do sleep 0.02; done'`)
}
