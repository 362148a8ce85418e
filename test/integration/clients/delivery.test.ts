import { rootCertificates } from 'node:tls'

import { describe, expect, onTestFinished, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import type { DeliverOptions } from '#inventory/define.ts'
import { bundleOf } from '#pki/certificate.ts'
import { cutPort, healPorts, hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { hasConda } from '../support/conda.ts'
import { eventsOf, eventText, expectDone, notesOf, problemText, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import { startVault } from '../support/vault.ts'
import { clientStatus } from './verdicts.ts'
import { withHosts } from './with-hosts.ts'

const outside = labHost('node4').address
const machines: NodeName[] = ['node4', 'node1']
/** Each reload logs how many CAs it finds. */
const reload =
  'if [ -e /run/broken ]; then echo app is broken; exit 3; fi; grep -c BEGIN /etc/app/etcd/ca.crt >>/run/reloads'
let site: Site

function deliver(keys: Partial<DeliverOptions> = {}, days = 3650): void {
  const to = [{ host: outside, timeouts: { connect: '8s' as const } }, 'node1']
  const all = { to, directory: '/etc/app/etcd', owner: 'ops', reloadWith: ['sh', '-c', reload], ...keys }
  site.edit({ tls: { clients: { app: { cn: 'app', days, deliver: all } } } })
}

/** Returns the log of each machine since the last call. */
const reloads = (): Promise<string[]> =>
  Promise.all(
    machines.map((host) => hostOutput(host, 'touch /run/reloads; tr -d "\\n" </run/reloads; rm /run/reloads')),
  )

const rotate = (...more: string[]) => site.run(['rotate-certs', '--ca', '--no-snapshot', '--allow-downtime', ...more])

const status = async (): Promise<ClusterStatus> => JSON.parse((await site.run('status')).stdout) as ClusterStatus

async function expectDelivered(hosts = machines): Promise<void> {
  const store = await openSiteStore(site)
  const leaf = store.leaf('app', 'client')
  for (const host of hosts)
    expect(await hostOutput(host, 'cd /etc/app/etcd; runuser -u ops cat ca.crt app.crt app.key')).toBe(
      `${bundleOf(store.trust().client)}${leaf?.certificate.pem}${leaf?.key.reveal()}`,
    )
}

describe('delivery', () => {
  withHosts(['node1'], (made) => (site = made))

  test('plan shows it, and up installs the files on a node and on another machine', async () => {
    deliver({}, 10)
    expect((await site.run('plan')).stdout.match(/deliver the certificate of app/g)).toHaveLength(2)
    await expectDone(site.run('up'))
    await expectDelivered()
    expect(await hostOutput('node4', 'cd /etc/app/etcd; stat -c "%n %U %a" *')).toBe(
      'app.crt root 644\napp.key ops 600\nca.crt root 644\n',
    )
    expect(await reloads()).toEqual(['1', '1'])
  })

  test('a second up needs one more command on each machine, and reloads nothing', async () => {
    expect(summaryOf(await site.run('up'))).toMatchObject({ changed: [], commands: { node1: 2 } })
    expect(await reloads()).toEqual(['', ''])
  })

  test('a silent machine is named, and holds up neither the cluster nor the other machine', async () => {
    deliver()
    await cutPort('node4', 22)
    const renewal = await site.run(['rotate-certs', '--if-expiring', '30d'])
    expect([renewal.code, problemText(renewal)]).toEqual([1, expect.stringContaining(outside)])
    await expectDelivered(['node1'])
    const up = await site.run('up')
    expect([up.code, eventsOf(up, 'warning').map(({ host }) => host)]).toEqual([0, expect.arrayContaining([outside])])
    expect(await status()).toMatchObject({
      exitCode: 4,
      deliveries: [{ notSeen: expect.any(String) }, { notSeen: null }],
    })
    await healPorts('node4')
  })

  test('status shows the expiring certificate of that machine, and the next nightly run replaces it', async () => {
    expect(await status()).toMatchObject({ exitCode: 4, deliveries: [{ host: outside, due: true }, { due: false }] })
    await expectDone(site.run(['rotate-certs', '--if-expiring', '30d']))
    await expectDelivered()
    expect(await reloads()).toEqual(['1', '1'])
    expect(await site.run(['rotate-certs', '--if-expiring', '30d'])).toMatchObject({ code: 0, stdout: '', stderr: '' })
  })

  test('a failed reload is reported with its output, stops the other reloads, and is repeated by the next run', async () => {
    await hostOutput('node4', 'touch /run/broken')
    const failed = await site.run('rotate-certs')
    expect([failed.code, problemText(failed)]).toEqual([1, expect.stringContaining('app is broken\nexit status 3')])
    expect(await reloads()).toEqual(['', ''])
    await expectDelivered()
    expect((await status()).exitCode).toBe(4)
    await hostOutput('node4', 'rm /run/broken')
    await expectDone(site.run('up'))
    expect(await reloads()).toEqual(['1', '1'])
  })

  test('damaged files are repaired, and a daemon that the reload starts holds up no run', async () => {
    deliver({ reloadWith: ['sh', '-c', 'sleep 300 &'] })
    for (const damage of ['truncate -s 100 ca.crt', 'chown root app.key']) {
      await hostOutput('node4', `cd /etc/app/etcd; ${damage}`)
      await expectDone(site.run('up'))
      await expectDelivered()
    }
  })

  test('a directory that the owner cannot reach is named', async () => {
    await hostOutput('node4', 'mkdir -m 700 /etc/closed')
    deliver({ to: [outside], directory: '/etc/closed/etcd' })
    expect(problemText(await site.run('up'))).toContain('the user ops may not enter /etc/closed/etcd')
    await hostOutput('node4', 'chmod 755 /etc/closed')
    await expectDone(site.run('up'))
  })

  test('an unknown owner is named, and the certificate of another CA is not replaced', async () => {
    deliver({ owner: 'postgres' })
    expect(problemText(await site.run('up'))).toContain('the user postgres does not exist')
    await hostOutput('node4', 'mkdir /etc/other; cat >/etc/other/ca.crt', rootCertificates[0])
    deliver({ to: [outside], directory: '/etc/other' })
    expect((await site.run('up')).code).toBe(3)
    expect(await hostOutput('node4', 'ls -A /etc/other')).toBe('ca.crt\n')
  })
})

describe('tls enable and a CA rotation', () => {
  withHosts(['node1'], (made) => (site = made))

  test('tls enable delivers before it turns off http', { timeout: 240_000 }, async () => {
    deliver({ to: ['node1'], reloadWith: ['sh', '-c', 'grep LISTEN_CLIENT /etc/etcd/etcd.env >/run/listeners'] })
    site.edit({ tls: { ...site.inventory.tls, mode: 'off' } })
    await expectDone(site.run('up'))
    await expectDone(site.run(['tls enable', '--no-pause', '--no-snapshot', '--allow-downtime', '--yes']))
    await expectDelivered(['node1'])
    expect(await hostOutput('node1', 'cat /run/listeners')).toContain('http://')
  })

  test(
    'the rotation pauses while a reload fails, and --abort delivers the old bundle again',
    { timeout: 400_000 },
    async () => {
      deliver()
      await expectDone(site.run('up'))
      await hostOutput('node4', 'touch /run/broken')
      const paused = await rotate()
      expect(summaryOf(paused).pausedAfter).toBe('members trust the old and the new CA')
      expect(notesOf(paused)).toContain('the rotation pauses: a delivery has failed')
      await hostOutput('node4', 'rm /run/broken')
      await expectDone(rotate('--abort'))
      await expectDelivered()
      expect(await reloads()).toEqual(['11', '11'])
    },
  )

  test('the rotation needs no pause if every client is reloaded', { timeout: 400_000 }, async () => {
    const run = await rotate()
    expect([run.code, eventsOf(run, 'pause')]).toEqual([0, []])
    expect((await openSiteStore(site)).trusted).not.toContain(1)
    await expectDelivered()
    expect(await reloads()).toEqual(['221', '221'])
  })
})

describe.runIf(hasConda)('Vault, which loads no CA at a reload', () => {
  withHosts(['node1'], (made) => (site = made))

  test(
    'keeps serving as the rotation pauses, until --continue cuts it off with exit code 4',
    { timeout: 600_000 },
    async () => {
      deliver({ to: [outside], reloadWith: ['sh', '-c', 'systemctl kill -s HUP vault || :'] })
      await expectDone(site.run('up'))
      const vault = await startVault('node4', {
        address: `https://${labHost('node1').address}:2379`,
        ha_enabled: 'false',
        tls_ca_file: '/etc/app/etcd/ca.crt',
        tls_cert_file: '/etc/app/etcd/app.crt',
        tls_key_file: '/etc/app/etcd/app.key',
      })
      onTestFinished(async () => void (await hostOutput('node4', 'systemctl kill -s KILL vault')))
      // An idle Vault would not connect again after a restart of the member.
      const using = setInterval(() => void vault.ask('kv/busy', { a: 'b' }), 1000)
      onTestFinished(() => clearInterval(using))

      const paused = await rotate('--yes')
      expect([paused.code, summaryOf(paused).pausedAfter], eventText(paused)).toEqual([
        0,
        'members trust the old and the new CA',
      ])
      expect(notesOf(paused)).toContain(`reloadWith may not have loaded their new files: ${outside} (app)`)
      expect((await vault.ask('kv/a', { a: 'b' })).status).toBe(204)

      expect(summaryOf(await rotate('--yes', '--continue')).pausedAfter).toBe('certificates of the new CA')
      const forced = await rotate('--yes', '--continue')
      expect(forced.code, eventText(forced)).toBe(4)
      expect((await clientStatus(site)).code).toBe(4)
    },
  )
})
