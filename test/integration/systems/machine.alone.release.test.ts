import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { startMachine, type Machine } from '../../lab/systems/machine.ts'
import { loadClients } from '../support/cluster.ts'
import { eventText, expectDone, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { makeController, timeouts } from './controller.ts'

// node3 has what containers lack: its own kernel, cgroup v2, the newest systemd, logind, and a firewall from its boot on.
const timeout = 1_200_000
const slowly = { timeoutMs: timeout }
let machine: Machine
let site: Site

beforeAll(async () => {
  await labReset(['node1', 'node2', 'node3'])
  machine = await startMachine('node3', {
    suite: 'sid',
    architecture: 'amd64',
    packages: ['firewalld', 'polkitd', 'dbus-user-session'],
  })
  console.log(await machine.output('uname -r; systemctl --version | head -n 1; sshd -V 2>&1'))
  expect(await machine.output('stat -fc %T /sys/fs/cgroup')).toBe('cgroup2fs\n')
  site = await newSite({ nodes: ['node1', 'node2', 'node3'] })
  // The usual heartbeats take a quarter of an emulated processor, and etcdctl then misses its deadlines.
  const settings = { ...site.inventory.settings, 'heartbeat-interval': 500, 'election-timeout': 5000 }
  site.edit({ ssh: { ...site.inventory.ssh, timeouts }, settings })
}, 2 * timeout)
afterAll(async () => {
  await machine?.end()
  site?.remove()
})

test('up fails behind the closed firewall, and succeeds after its advice', { timeout }, async () => {
  const refused = await site.run('up', slowly)
  expect(refused.code, eventText(refused)).toBe(1)
  const [advice = ''] = /firewall-cmd --permanent.*/.exec(problemText(refused)) ?? []
  expect(advice, eventText(refused)).toContain('2380')
  await machine.output(advice)
  await expectDone(site.run('up', slowly))
  await expectDone(site.run(['plan', '--detailed-exitcode'], slowly))
})

test('exec reboots the machine, and clients do not notice', { timeout }, async () => {
  const bootId = (): Promise<string> => machine.output('cat /proc/sys/kernel/random/boot_id')
  const before = await bootId()
  // The handshakes of clients would take all the time of the emulated processor.
  const clients = await loadClients(site)
  const endpoints = clients.endpoints.filter(({ name }) => name !== 'node3')
  const recorder = await startRecorder({ ...clients, endpoints, writers: 1, rate: 0.01 })
  onTestFinished(() => recorder.abandon())
  await expectDone(site.run(['exec', '--rolling', '--reboot', '--on', 'node3', '--yes'], slowly))
  expect(await bootId()).not.toBe(before)
  expectUnharmed(await recorder.stop())
})

test("a user's timer of maintain runs after the logout", { timeout }, async () => {
  await machine.output('systemctl disable --now etcd')
  await labReset(['node1', 'node2'])
  const alone = await newSite({ nodes: ['node1'] })
  onTestFinished(alone.remove)
  await expectDone(alone.run('up'))
  await makeController(machine, 'x64', alone.inventory)
  await machine.copy([alone.pki], '.', 'deploy')

  await machine.output('etcd-deploy maintain --install', 'deploy')
  await machine.output('test -e /var/lib/systemd/linger/deploy')
  // The timer would wait for hours.
  const [timer, ofUser] = ['etcd-deploy-maintain-test.timer', 'systemctl --user --machine deploy@']
  await machine.output(`sed -i 's/^OnCalendar=.*/OnCalendar=minutely/' ~deploy/.config/systemd/user/${timer}`)
  const lastRun = (): Promise<string> => hostOutput('node1', 'cat /var/lib/etcd-deploy/etcd/maintain.json || :')
  // The installation starts one run itself.
  await expect.poll(lastRun, { timeout: 400_000, interval: 3000 }).not.toBe('')
  const before = await lastRun()
  await machine.output(`${ofUser} daemon-reload; ${ofUser} try-restart ${timer}`)
  await expect.poll(lastRun, { timeout: 400_000, interval: 3000 }).not.toBe(before)
  await machine.output('etcd-deploy maintain --uninstall', 'deploy')
  expect(await machine.output(`${ofUser} list-timers --all`)).not.toContain(timer)
})
