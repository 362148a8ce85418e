import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { HistoryJson } from '#features/history/command.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder, type Clients } from '../../instruments/recorder.ts'
import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import type { Ran } from '../../lab/process.ts'
import { followClients } from '../support/follow-clients.ts'
import { makeController, siteFolder } from './controller-host.ts'
import { databaseSizes, fragment, smallQuota } from './fragment.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const unit = 'etcd-deploy-maintain-test'
const asUser = 'runuser -u deploy -- env HOME=/home/deploy XDG_RUNTIME_DIR=/run/user/$(id -u deploy)'
const scratch = mkdtempSync(join(tmpdir(), 'etcd-deploy-test-'))

beforeAll(async () => {
  await labReset([...hosts, 'node4'])
  await makeController('node4', scratch, {
    nodes: Object.fromEntries(hosts.map((name) => [name, { address: labHost(name).address }])),
    settings: smallQuota,
    tls: {
      signer: {
        ca: './ca.pem',
        signWith: ['./sign.sh', '{request}', '{certificate}'],
        for: ['server', 'peer', 'client'],
      },
      pki: { passphrase: { env: 'PKI_PASSPHRASE' } },
      clients: { app: { cn: 'app', deliver: { to: ['node1'], directory: '/etc/app' } } },
    },
  })
})
afterAll(() => rmSync(scratch, { recursive: true, force: true }))

test('on a timer, a writer runs through five renewals and a defragmentation', { timeout: 900_000 }, async () => {
  await done('etcd-deploy up')
  const refused = await typed('etcd-deploy maintain --install')
  expect([refused.code, refused.stderr]).toEqual([3, expect.stringMatching(/PKI_PASSPHRASE is not set[^]*\.env/)])
  expect(await hostOutput('node4', 'ls /etc/systemd/system /run /run/systemd/system')).not.toMatch(/maintain|trial/)
  await done(`mkdir /etc/etcd-deploy; echo "PKI_PASSPHRASE=$PKI_PASSPHRASE" >/etc/etcd-deploy/${unit}.env`)
  expect((await done('etcd-deploy maintain --install')).stderr).toContain('every 10s')

  const delivered = new Set<string>()
  const clientsNow = async (): Promise<Clients> => {
    await sleep(1000)
    const files = await hostOutput('node1', 'cd /etc/app; cat ca.crt; echo ==; cat app.crt; echo ==; cat app.key')
    const [ca = '', cert = '', key = ''] = files.split(/^==\n/m)
    delivered.add(cert)
    return {
      endpoints: hosts.map((name) => ({ name, url: `https://${labHost(name).address}:2379` })),
      tls: { ca, cert, key },
    }
  }
  const recorder = await startRecorder(await clientsNow())
  onTestFinished(() => recorder.abandon())
  const stopFollowing = followClients(recorder, clientsNow)
  onTestFinished(stopFollowing)
  const untilRenewals = (count: number): Promise<void> =>
    expect.poll(() => delivered.size - 1, { timeout: count * 100_000, interval: 1000 }).toBeGreaterThanOrEqual(count)
  try {
    // By then the first certificates have nearly expired, and the restarts need new connections.
    await untilRenewals(2)
    await fragment()
    await untilRenewals(5)
  } finally {
    console.log(
      await hostOutput('node4', `journalctl -u ${unit} -o cat | grep -E 'warning|✖|✔|±|defragment' | tail -n 50 || :`),
    )
  }
  expectUnharmed(await recorder.stop())
  for (const { dbSize } of await databaseSizes()) expect(dbSize).toBeLessThan(8e6)
  for (const host of hosts) expect(await hostOutput(host, 'journalctl -u etcd-defrag -o cat')).toMatch(/Start/)

  const { maintenance } = JSON.parse((await typed('etcd-deploy status --json')).stdout) as ClusterStatus
  expect(maintenance?.schedule).toMatchObject({ controller: 'node4', everySeconds: 10, stopped: false, tooSlow: false })
  const { entries } = JSON.parse((await done('etcd-deploy history --json')).stdout) as HistoryJson
  expect(entries.filter(({ result }) => result !== 'done' && result !== 'running')).toEqual([])
  expect(entries.filter(({ command }) => command.startsWith('maintain')).length).toBeGreaterThanOrEqual(5)
  await done('etcd-deploy maintain --uninstall')
  expect(await hostOutput('node4', 'systemctl list-units --all; ls -R /etc/systemd/system')).not.toContain(unit)
})

test('another user gets a line for cron, or a timer if a systemd of this user runs', { timeout: 300_000 }, async () => {
  await done(
    `printf %s "$PKI_PASSPHRASE" >secret; sed -i 's/{"env":"PKI_PASSPHRASE"}/{"file":"secret"}/' inventory.json; chown -R deploy .`,
  )
  const { stdout } = await done(`${asUser} etcd-deploy maintain --install`)
  const [, command = ''] = /^\*\/1 \* \* \* \* {2}(.*)\n$/.exec(stdout) ?? []
  const fromCron = await onHost('node4', 'runuser -u deploy -- env -i /bin/sh', command.replaceAll('\\%', '%'))
  expect(fromCron.code, stdout + fromCron.stderr).toBe(0)
  const schedule = (): Promise<string> => hostOutput('node1', 'cat /var/lib/etcd-deploy/etcd/maintain.json')
  expect(await schedule()).toContain('"everySeconds":60')

  // The lab has no logind, which would do this.
  await done(`id=$(id -u deploy); mkdir -p /var/lib/systemd/linger; touch /var/lib/systemd/linger/deploy
    install -d -m 700 -o deploy /run/user/$id
    systemd-run --unit=of-deploy --uid=deploy -p Type=notify -p Delegate=yes -E XDG_RUNTIME_DIR=/run/user/$id /lib/systemd/systemd --user`)
  expect((await done(`${asUser} etcd-deploy maintain --install`)).stderr).toContain(
    `/home/deploy/.config/systemd/user/${unit}.timer`,
  )
  await expect.poll(schedule, { timeout: 90_000, interval: 1000 }).toContain('"everySeconds":10')
  await done(`${asUser} etcd-deploy maintain --uninstall`)
})

test('with shared state, another user renews from a checkout without pki/', { timeout: 300_000 }, async () => {
  await done(`head -c 24 /dev/urandom | base64 >shared; sed -i 's/^{/{"state":{"passphrase":{"file":"shared"}},/' inventory.json
    chown -R deploy .; ${asUser} etcd-deploy up --yes`)
  const delivered = (): Promise<string> => hostOutput('node1', 'cat /etc/app/app.crt')
  const before = await delivered()
  const job = `rm -rf /srv/job; cp -a . /srv/job; cd /srv/job; rm -rf pki .etcd-deploy; ${asUser} etcd-deploy maintain --every 30s`
  const deadline = Date.now() + 150_000
  while (Date.now() < deadline && (await delivered()) === before) await done(job)
  expect(await delivered()).not.toBe(before)
  expect((await done(`${asUser} etcd-deploy plan --detailed-exitcode`)).stderr).toMatch(/fetched/)
})

function typed(command: string): Promise<Ran> {
  return onHost(
    'node4',
    `set -e; cd '${siteFolder}'; export HOME=/root PKI_PASSPHRASE=correct-horse-battery; ${command}`,
  )
}

async function done(command: string): Promise<Ran> {
  const ran = await typed(command)
  expect(ran.code, `${command}\n${ran.stdout}${ran.stderr}`).toBe(0)
  return ran
}
