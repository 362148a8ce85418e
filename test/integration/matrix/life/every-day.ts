import { globSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { hostOutput, onHost, stateFiles } from '../../../lab/lab.ts'
import { markingPlaybook } from '../../support/marking-playbook.ts'
import { releasesOf, type Cell } from '../cells.ts'
import type { Controller } from '../controller.ts'
import { urlsOf } from '../expect-serving.ts'
import { addressOf } from '../places.ts'

/** The options of commands that have no inventory yet. */
export function loginOptions({ login }: Cell): string[] {
  const sudo = { root: 'no', deploy: 'yes', ops: `file:${stateFiles.opsPassword}` }
  return ['--ssh-user', login, '--ssh-key', stateFiles.key, '--ssh-sudo', sudo[login]]
}

export async function init(controller: Controller): Promise<void> {
  const { cell, members, site } = controller
  const cwd = join(site.folder, 'init')
  mkdirSync(cwd)
  const nodes = members.map((host) => `${host}=${addressOf(cell, host)}`).join(' ')
  const cluster = ['--cluster', 'test', '--etcd', releasesOf(cell).first, '--nodes', nodes, '--tls', cell.tls]
  await controller.run('init', [...cluster, ...loginOptions(cell)], { cwd })
  const shown = await controller.run('inventory', [], { cwd })
  for (const host of members) expect(shown).toContain(addressOf(cell, host))
  expect(await controller.run('completion', ['bash'])).toContain('etcd-deploy')
}

export async function look(controller: Controller): Promise<void> {
  const { members, site } = controller
  await controller.run('backup now')
  const outputs = {
    status: await controller.run('status'),
    'member list': await controller.run('member list'),
    space: await controller.run('space'),
    // The verdict depends on the machine.
    check: await controller.run('check', [], { codes: [0, 4] }),
    diagnose: await controller.run('diagnose', [], { codes: [0, 4] }),
    logs: await controller.run('logs'),
    exec: await controller.run('exec', ['--', 'hostname']),
    'backup list': await controller.run('backup list'),
  }
  for (const [command, output] of Object.entries(outputs))
    for (const host of members) expect(output, command).toContain(host)
  // A busy machine is slow, but only etcd-deploy has sent requests.
  expect(outputs.diagnose).not.toMatch(/requests-refused|login-storm/)
  expect(await controller.run('endpoints')).toBe(`${urlsOf(controller, 'client').join(',')}\n`)
  expect(await controller.run('history')).toMatch(/ done +\S+ +up\n/)
  expect(await controller.run('maintain', ['--dry-run', '--json'])).toContain('"renew":[]')
  await controller.run('monitoring', ['--out', 'monitoring', '--yes'])
  // The rest of the life has the metrics port, if the cell needs one.
  await controller.run('up', controller.downtime)
  expect(globSync('monitoring/*.key', { cwd: site.folder })).toEqual([])
  expect(globSync('monitoring/*', { cwd: site.folder })).not.toEqual([])
}

export async function stopAndStart(controller: Controller): Promise<void> {
  const { members, site } = controller
  const before = await processes(controller)
  await controller.run('restart', controller.downtime)
  for (const [index, pid] of (await processes(controller)).entries()) expect(['', before[index]]).not.toContain(pid)
  await controller.run('stop', ['--yes'])
  expect((await processes(controller)).join('')).toBe('')
  await controller.run('start')
  writeFileSync(join(site.folder, 'mark.ts'), markingPlaybook)
  await controller.run('run', ['./mark.ts'])
  for (const host of members) await hostOutput(host, 'test -e /run/marked')
}

export async function maintain(controller: Controller): Promise<void> {
  const { downtime, members } = controller
  const hosts = members.slice(-2)
  const rolling = ['--rolling', '--on', hosts.join(','), '--yes', '--sudo', ...downtime]
  await controller.run('exec', [...rolling, '--', 'sh', '-c', 'pgrep -x etcd || touch /run/was-stopped'])
  for (const host of hosts) await hostOutput(host, 'test -e /run/was-stopped')
  await controller.run('maintain')
  await controller.run('space', ['--reclaim', '--yes', ...downtime])
  expect(await controller.run('space', ['--keys'])).toContain('/app/')
  await controller.run('status', ['--deep'])
}

export function processes({ members }: Controller): Promise<string[]> {
  return Promise.all(members.map(async (host) => (await onHost(host, 'pgrep -x etcd')).stdout))
}
