import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { describe, expect, test, vi } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { coded } from '../../facts.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { allowReboots } from '../support/reboots.ts'
import { eventsOf, expectDone, expectProblem, problemText, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import { withHosts } from './with-hosts.ts'

const outside = labHost('node4').address
const reload = ['sh', '-c', 'test ! -e /run/broken && echo >>/run/reloads']
let site: Site

function deliver(reloadWith = reload, more = {}): void {
  const app = { cn: 'app', deliver: { to: [outside, 'node1'], directory: '/etc/app', reloadWith } }
  site.edit({ tls: { ...site.inventory.tls, clients: { app, ...more } } })
}

const reloads = async (host: NodeName = 'node4'): Promise<number> =>
  (await hostOutput(host, 'touch /run/reloads; cat /run/reloads; rm /run/reloads')).length

/** With 4000 days, all certificates are due. */
const nightly = (days = 30) => site.run(['rotate-certs', '--if-expiring', `${days}d`, '--yes'])
const serverCertificate = (): Promise<string> => hostOutput('node1', 'cat /etc/etcd/tls/server.crt')
const silence = { code: 0, stdout: '', stderr: '' }

describe('deliveries and a CA rotation', { timeout: 200_000 }, () => {
  withHosts(['node1'], (made) => (site = made))
  const rotate = (...more: string[]) => site.run(['rotate-certs', '--ca', '--no-snapshot', '--allow-downtime', ...more])
  const byHand = { byHand: { cn: 'by-hand', days: 10 } }

  test('a changed reloadWith runs at once, also after a release that did not record it', async () => {
    deliver()
    await expectDone(site.run('up'))
    await hostOutput('node4', 'sed -i 2d /etc/app/.app.reloaded')
    deliver(['systemctll'])
    expect(problemText(await site.run('up'))).toMatch(/reloadWith of app cannot be checked\s+systemctll: not found/)
    deliver()
    expect(eventsOf(await site.run('up'), 'warning')).toContainEqual(
      expect.objectContaining({ host: outside, message: expect.stringContaining('was not tried') }),
    )
    expect(await reloads()).toBe(1)
    deliver(['systemctll', 'reload', 'app'])
    expect((await site.run('plan')).stdout).toContain('reloadWith has changed')
    const typo = await site.run('up')
    expect([typo.code, problemText(typo)]).toEqual([1, expect.stringContaining('systemctll')])
    deliver(reload, byHand)
    await expectDone(site.run('up'))
    expect(await reloads()).toBe(1)
  })

  test('status reports the certificate that a client without deliver has, until the new one is exported', async () => {
    const status = async () => JSON.parse((await site.run('status')).stdout) as ClusterStatus
    const due = { exitCode: 4, clientCertificates: [{ client: 'byHand', due: true }] }
    expect(await status()).toMatchObject(due)
    deliver(reload, { byHand: { cn: 'by-hand' } })
    expect(eventsOf(await nightly(), 'warning')).toMatchObject([{ message: expect.stringContaining('only in pki/') }])
    expect(await status()).toMatchObject(due)
    const args = ['certs', 'export', 'byHand', '--format', 'pem', '-i', site.file]
    expect((await runEtcdDeploy(args, { cwd: site.folder, timeoutMs: 30_000 })).code).toBe(0)
    expect(await status()).toMatchObject({ exitCode: 0, clientCertificates: [{ due: false }] })
  })

  test('the nightly job starts no member that the user has stopped', async () => {
    await expectDone(site.run(['stop', '--yes']))
    expect(await nightly()).toMatchObject(silence)
    await expectDone(nightly(4000))
    expect(await hostOutput('node1', 'systemctl is-active etcd || :')).toBe('inactive\n')
    await expectDone(site.run('start'))
  })

  test('the nightly job is silent at a pause, and renews what is due', async () => {
    expect(summaryOf(await rotate()).pausedAfter).toBe('members trust the old and the new CA')
    expect(await nightly()).toMatchObject(silence)
    const before = await serverCertificate()
    await reloads()
    await expectDone(nightly(4000))
    expect(await serverCertificate()).not.toBe(before)
    expect(await reloads()).toBe(1)
    const store = await openSiteStore(site)
    expect([store.generation, store.trusted]).toEqual([1, [1, 2]])
    const exported = readFileSync(join(store.folder, 'clients/byHand/byHand.crt'), 'utf8')
    expect(exported).toBe(store.leaf('byHand', 'client')?.certificate.pem)
  })

  test('--continue does not pass a failed delivery, unless it names the machine', async () => {
    await hostOutput('node4', 'mv /etc/app /etc/app.old; touch /etc/app')
    const held = await rotate('--continue')
    expect([held.code, problemText(held)]).toEqual([3, expect.stringContaining(`--allow-undelivered ${outside}`)])
    expect((await openSiteStore(site)).generation).toBe(1)
    expect((await rotate('--continue', '--allow-undelivered', 'db9')).code).toBe(2)
    await hostOutput('node4', 'rm /etc/app; mv /etc/app.old /etc/app; touch /run/broken')
    expect(summaryOf(await rotate('--continue')).pausedAfter).toBe('certificates of the new CA')
    expect((await rotate('--no-pause')).code).toBe(3)
    expect((await openSiteStore(site)).trusted).toEqual([1, 2])
    await expectDone(rotate('--continue', '--allow-undelivered', outside))
    expect((await openSiteStore(site)).trusted).toEqual([2])
    // The failed reload of the named machine has not held up this one.
    await hostOutput('node1', 'test -s /etc/app/.app.reloaded')
  })
})

describe('tls enable and exec --rolling', { timeout: 200_000 }, () => {
  withHosts(['node1', 'node2'], (made) => (site = made))
  const enable = (...more: string[]) => site.run(['tls enable', '--no-snapshot', '--allow-downtime', '--yes', ...more])
  const rolling = (...more: string[]) => site.run(['exec', '--rolling', '--allow-downtime', '--sudo', ...more])

  test('http stays on while a delivery fails, and the nightly job renews meanwhile', async () => {
    site.edit({ tls: { mode: 'off' } })
    deliver()
    await expectDone(site.run('up'))
    await hostOutput('node4', 'touch /run/broken')
    expect((await enable('--no-pause')).code).toBe(3)
    expect((await enable('--continue')).code).toBe(3)
    await hostOutput('node1', 'grep LISTEN_CLIENT_URLS.*http:// /etc/etcd/etcd.env')
    await hostOutput('node4', 'rm /run/broken')
    const before = await serverCertificate()
    await expectDone(nightly(4000))
    expect(await serverCertificate()).not.toBe(before)
    await expectDone(enable('--continue'))
    await expectDone(site.run('status'))
  })

  test('a live run is named as such, and a failed one does not stop the nightly job', async () => {
    const wait = 'touch /run/waits; for _ in $(seq 90); do [ -e /run/go ] && break; sleep 1; done'
    const isWaiting = async (host: NodeName) => (await hostOutput(host, 'ls /run')).includes('waits')
    const run = rolling('--', 'sh', '-c', `${wait}; test ! -e /run/fails`)
    await vi.waitUntil(async () => (await isWaiting('node1')) || isWaiting('node2'), { timeout: 60_000, interval: 500 })
    expect(await nightly()).toMatchObject(silence)
    for (const refused of [await nightly(4000), await site.run('up')]) {
      expect([refused.code, problemText(refused)]).toEqual([3, expect.stringMatching(/another run[^]*exec --rolling/)])
      expect(problemText(refused)).not.toMatch(/unfinished|--abort/)
    }
    const [first, second] = (await isWaiting('node1')) ? (['node1', 'node2'] as const) : (['node2', 'node1'] as const)
    await hostOutput(second, 'touch /run/go /run/fails')
    await hostOutput(first, 'touch /run/go')
    expect((await run).code).toBe(1)
    expectProblem(await site.run('up'), coded('operation-unfinished', 'exec --rolling'))
    expect(await nightly()).toMatchObject(silence)
    const before = await serverCertificate()
    await expectDone(nightly(4000))
    expect(await serverCertificate()).not.toBe(before)
    await expectDone(site.run(['exec', '--rolling', '--abort']))
  })

  test('--reboot=if-needed reboots only the host with a newer kernel', async () => {
    const stop = allowReboots(['node1', 'node2'])
    await hostOutput(
      'node1',
      'mkdir -p /boot; touch /run/same-boot /boot/vmlinuz-2.6.32-5-amd64 /boot/vmlinuz-$(uname -r)',
    )
    await hostOutput('node2', 'mkdir -p /boot; touch /run/same-boot /boot/vmlinuz-99.1.0-1-amd64')
    const run = await rolling('--reboot=if-needed', '--', 'true')
    await stop()
    await hostOutput('node1', 'rm /boot/vmlinuz-*; test -e /run/same-boot')
    await hostOutput('node2', 'rm /boot/vmlinuz-*; test ! -e /run/same-boot')
    expect(run.code).toBe(0)
  })
})
