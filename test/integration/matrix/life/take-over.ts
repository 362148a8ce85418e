import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { socketAddressText } from '#base/place-text.ts'
import { hostOutput, labHost } from '../../../lab/lab.ts'
import { mustRun } from '../../../lab/process.ts'
import { fetchTarball } from '../../support/site.ts'
import { releasesOf, type Cell } from '../cells.ts'
import type { Controller } from '../controller.ts'
import { keptKey } from '../expect-serving.ts'
import { addressOf, ipOf, portsOf, sshHostOf } from '../places.ts'
import { loginOptions } from './every-day.ts'

export async function fromSecondController(controller: Controller): Promise<void> {
  if (controller.cell.state === 'local') return controller.expectRefused('state fetch', [], /has no state/)
  const second = await fetchState(controller)
  await controller.run('status', [], second)
  await controller.run('restart', ['--on', 'node1', ...controller.downtime], second)
  expect(await controller.run('history')).toMatch(/ done +\S+ +restart --on node1/)
}

/** A new cluster of one member begins here. */
export async function adopt(controller: Controller): Promise<void> {
  const { cell, site } = controller
  const tarball = await fetchTarball(releasesOf(cell).first)
  await controller.newHosts(['node1'])
  await startByHand(cell, tarball)
  const adopted = { cwd: join(site.folder, 'adopted') }
  mkdirSync(adopted.cwd)
  const options = [...loginOptions(cell), '--binaries', tarball, '--state', 'yes', '--yes']
  await controller.run('adopt', [sshHostOf(cell, 'node1'), ...options], adopted)
  // No option of adopt chooses the transport.
  const file = join(adopted.cwd, 'inventory.ts')
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^ {2}ssh: \{/m, `$& transport: '${cell.ssh}',`))
  expect(readFileSync(file, 'utf8')).toContain('transport')
  const consent = ['--yes', '--allow-downtime', '--no-snapshot']
  await controller.run('adopt', ['--convert', ...consent], adopted)
  await controller.run('tls enable', ['--no-pause', ...consent], adopted)
  await controller.run('plan', ['--detailed-exitcode'], adopted)
  await expectData()
}

export async function restoreState(controller: Controller): Promise<void> {
  const { site } = controller
  const fetched = await fetchState(controller)
  expect(await controller.run('state passphrase', ['--generate'])).toMatch(/^\S{20,}\n$/)
  await controller.run('state passphrase', ['--new', 'env:ETCD_STATE_PASSPHRASE'], fetched)
  await controller.run('state resolve', ['--keep', 'local'], fetched)
  const copies = mkdtempSync(join(site.folder, 'copies'))
  const copy = join(copies, 'main-2026-11-21T06-00-00Z-node1')
  await controller.run('snapshot save', [`${copy}.db`], fetched)
  const sealed = await hostOutput('node1', 'base64 /var/lib/etcd-deploy/*.shared/main.age')
  writeFileSync(`${copy}.state.age`, Buffer.from(sealed, 'base64'))
  await controller.newHosts(['node1'])
  await controller.run('state restore', [copies, '--yes'], { cwd: mkdtempSync(join(site.folder, 'restored')) })
  await expectData()
}

async function fetchState(controller: Controller): Promise<{ cwd: string }> {
  const { cell, site } = controller
  const there = { cwd: mkdtempSync(join(site.folder, 'fetched')) }
  const address = socketAddressText({ address: sshHostOf(cell, 'node1'), port: portsOf(cell).ssh })
  await controller.run('state fetch', [address, ...loginOptions(cell)], there)
  return there
}

async function expectData(): Promise<void> {
  expect(await hostOutput('node1', `etcdctl-etcd-main get ${keptKey} --print-value-only`)).toBe('yes\n')
}

async function startByHand(cell: Cell, tarball: string): Promise<void> {
  await mustRun('docker', ['cp', tarball, `${labHost('node1').container}:/root/etcd.tar.gz`])
  const { client, peer } = portsOf(cell)
  const url = (address: string, port: number): string => `http://${socketAddressText({ address, port })}`
  const name = addressOf(cell, 'node1')
  const everywhere = cell.network === 'IPv4' ? '0.0.0.0' : '::'
  const unit = `[Service]
Type=notify
ExecStart=/usr/bin/etcd --name node1 --data-dir /var/lib/etcd --listen-client-urls ${url(everywhere, client)} \\
  --advertise-client-urls ${url(name, client)} --listen-peer-urls ${url(ipOf(cell, 'node1'), peer)} \\
  --initial-advertise-peer-urls ${url(name, peer)} --initial-cluster node1=${url(name, peer)}
[Install]
WantedBy=multi-user.target
`
  const script = `set -e
tar -xzf /root/etcd.tar.gz -C /usr/bin --strip-components=1 --wildcards '*/etcd' '*/etcdctl'
cat >/etc/systemd/system/by-hand.service
systemctl enable --now by-hand
etcdctl --endpoints 127.0.0.1:${client} put ${keptKey} yes`
  await hostOutput('node1', script, unit)
}
