import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { CheckJson } from '#features/check/model.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { program } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { makeJournalVolatile, followAdvice } from '../distributions/volatile-journal.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { check, limited } from './check.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const soon = { timeout: 120_000, interval: 500 }
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  const settings = { 'heartbeat-interval': 20, 'election-timeout': '200ms', 'quota-backend-bytes': '64MiB' } as const
  site = await newSite({ nodes: hosts, settings })
})
afterAll(() => site.remove())

async function killWhen(args: string[], isBusy: () => Promise<boolean>): Promise<void> {
  const child = spawn(process.execPath, [program, 'check', site.file, ...args], {
    env: { ...process.env, ...site.env },
    stdio: 'ignore',
  })
  try {
    await expect.poll(isBusy, soon).toBe(true)
  } finally {
    child.kill('SIGKILL')
  }
}

async function leftovers(): Promise<string> {
  const list = 'pgrep -lx etcd; find /var/lib -maxdepth 2 -name "*etcd-deploy*"'
  return (await Promise.all(hosts.map((host) => hostOutput(host, list)))).join('')
}

function settingWarnings({ warnings }: CheckJson): CheckJson['warnings'] {
  return warnings.filter(({ message }) => /reboot|updates/.test(message))
}

/** The services of Flatcar on node1, and the settings of unattended-upgrades on node2. */
async function rebootAfterUpdates(): Promise<void> {
  await hostOutput(
    'node1',
    `for unit in locksmithd update-engine; do
       printf '[Service]\\nExecStart=/bin/sleep 600\\n' >/run/systemd/system/$unit.service; systemctl start $unit
     done`,
  )
  await hostOutput(
    'node2',
    `ln -s /bin/true /usr/bin/unattended-upgrade; systemctl start apt-daily-upgrade.timer
     echo 'APT::Periodic::Unattended-Upgrade "1"; Unattended-Upgrade::Automatic-Reboot "yes";' >/etc/apt/apt.conf.d/52reboot`,
  )
}

describe('check', { timeout: 240_000 }, () => {
  test('measures empty hosts, writes the timing, and leaves nothing behind', async () => {
    const result = await check(site, '--write', '--yes')
    for (const { disk, roundTripsMs, clock } of result.hosts) {
      expect(disk).toMatchObject({ source: 'throwaway etcd', commitP99Ms: expect.any(Number) })
      expect(disk?.fsyncs).toBeGreaterThan(20)
      expect(Object.values(roundTripsMs)).toEqual([expect.any(Number), expect.any(Number)])
      expect(Math.abs(clock?.offsetMs ?? NaN)).toBeLessThan((clock?.errorMs ?? 0) + 1000)
    }
    expect(result.problems).not.toContainEqual(limited)
    expect(settingWarnings(result)).toEqual([])
    expect(readFileSync(site.file, 'utf8')).toContain('"election-timeout": "1000ms"')
    expect(await leftovers()).toBe('')
  })

  test('the hosts clean up after a killed controller', async () => {
    await killWhen([], async () => /\d etcd/.test(await leftovers()))
    await expect.poll(leftovers, soon).toBe('')
  })

  test('up accepts the files of a check that a power cut has ended, and a new cluster is measured without writes to it', async () => {
    await hostOutput('node1', 'mkdir -p /var/lib/etcd/.etcd-deploy-check/data/member')
    await expectDone(site.run('up'))
    const result = await check(site)
    expect(result.hosts.map(({ disk }) => disk?.source)).toEqual(result.hosts.map(() => 'throwaway etcd'))
    expect(await leftovers()).not.toContain('.etcd-deploy-check')
    expect(await hostOutput('node1', 'etcdctl get any -w json')).toContain('"revision":1,')
  })

  test('warns of automatic reboots and of a volatile journal, and its advice ends the warnings', async () => {
    await rebootAfterUpdates()
    await makeJournalVolatile('node3')
    const warnings = settingWarnings(await check(site))
    const rolling = [expect.any(String), expect.stringContaining('exec --rolling --reboot=if-needed')]
    expect(warnings).toMatchObject([
      { host: 'node1', code: 'reboots-without-lock', message: expect.stringContaining('locksmithd'), next: rolling },
      { host: 'node2', code: 'reboots-without-lock', message: expect.stringContaining('unattended'), next: rolling },
      { host: 'node3', code: 'log-volatile' },
    ])

    const pid = await hostOutput('node3', 'systemctl show etcd -p MainPID')
    for (const warning of [warnings[0], warnings[2]]) await followAdvice(site, warning)
    await hostOutput('node2', 'sed -i s/yes/false/ /etc/apt/apt.conf.d/52reboot')
    expect(settingWarnings(await check(site))).toEqual([])
    expect(await hostOutput('node3', 'systemctl show etcd -p MainPID')).toBe(pid)
  })
})

describe('check --load', { timeout: 300_000 }, () => {
  beforeAll(async () => void (await hostOutput('node1', 'etcdctl put kept yes')))
  const hasOtherKeys = async (): Promise<boolean> =>
    (await hostOutput('node1', "etcdctl get '' --prefix --limit 2")) !== 'kept\nyes\n'

  test('is refused without a yes, and without room in the quota', async () => {
    expect(await site.run('check --load s')).toMatchObject({ code: 3, stdout: expect.stringContaining('--yes') })
    expect(await site.run('check --load m --yes')).toMatchObject({
      code: 3,
      stdout: expect.stringContaining('quota of 64.0 MiB'),
    })
    expect(await hostOutput('node1', 'etcdctl get any -w json')).toContain('"revision":2,')
  })

  test('ends with a killed controller, and its keys are deleted', async () => {
    await killWhen(['--load', 's', '--yes'], hasOtherKeys)
    await expect.poll(hasOtherKeys, { ...soon, timeout: 30_000 }).toBe(false)
  })

  test('measures the members under load, deletes its keys, saves the journal and compacts', async () => {
    site.edit({ backup: { every: '6h', journal: '1h' } })
    await expectDone(site.run('up'))
    await expectDone(site.run('backup now'))
    // The load never comes from the last node.
    await hostOutput(
      'node3',
      `cd /run/systemd/system && mkdir etcd-backup-journal.service.d && cd etcd-backup-journal.service.d
       printf '[Service]\\nExecStartPre=/bin/false\\n' >fail.conf; systemctl daemon-reload`,
    )

    const { load, hosts: measured, stderr } = await check(site, '--load', 's', '--yes')
    expect(stderr).toMatch(/node3.*its journal has failed/)
    expect(load?.lines).toContainEqual(expect.stringContaining('Throughput'))
    expect(measured.map(({ disk }) => disk?.source)).toEqual(['member', 'member', 'member'])
    expect(await hasOtherKeys()).toBe(false)
    const [{ Status: status }] = JSON.parse(await hostOutput('node1', 'etcdctl endpoint status -w json'))
    expect(await hostOutput('node1', `etcdctl get kept --rev ${status.header.revision - 1} 2>&1 || :`)).toContain(
      'has been compacted',
    )
    const { journal } = JSON.parse((await site.run('status')).stdout) as ClusterStatus
    expect(journal).toMatchObject({ revision: status.header.revision, gap: null })
    // The refusal relies on this estimate.
    expect(status.dbSize).toBeLessThan(150 * 60 * 3000)
  })
})
