import { expect } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput } from '../../lab/lab.ts'
import { eventsOf, stoppedMembers, summaryOf } from '../support/run-events.ts'
import { releasesOf, type Cell } from './cells.ts'
import type { Controller } from './controller.ts'
import { keptKey, urlsOf } from './expect-serving.ts'
import { pathsOf } from './places.ts'

export async function formCluster(controller: Controller): Promise<void> {
  const { cell, members } = controller
  await controller.run('plan', ['--detailed-exitcode'], { codes: [4] })
  const fresh = await controller.call('up', ['--json'])
  const list = await controller.etcdctl('member list')
  const peers = urlsOf(controller, 'peer')
  const clients = urlsOf(controller, 'client')
  for (const [index, host] of members.entries())
    expect(list).toContain(`started, ${host}, ${peers[index]}, ${clients[index]}`)
  const { bin, data, user, unit } = pathsOf(cell)
  const script = `set -e; systemctl is-enabled ${unit}; stat -c '%a %U:%G' ${data}
    cd /proc/"$(systemctl show -p MainPID --value ${unit})"; tr '\\0' '\\n' <cmdline | sed -n 1p; stat -c %U .
    ${bin}/etcd --version | sed -n 1p`
  const expected = `enabled\n700 ${user}:${user}\n${bin}/etcd\n${user}\netcd Version: ${releasesOf(cell).first}\n`
  for (const host of members) expect(await hostOutput(host, script), host).toBe(expected)
  await controller.etcdctl(`put ${keptKey} yes`)
  expectCommands(fresh, freshCommands(cell))
}

export async function repeatUp(controller: Controller): Promise<void> {
  const again = await controller.call('up', ['--json'])
  expectCommands(again, controller.cell.auth === 'users' ? 3 : 2)
  expect(summaryOf(again)).toMatchObject({ changed: [], restarted: [], unchanged: controller.members })
}

export async function changeSettings(controller: Controller): Promise<void> {
  const { cell, members } = controller
  controller.edit({ settings: { 'quota-backend-bytes': '3GiB' } })
  const changed = await controller.call('up', ['--json', ...controller.downtime])
  expect(stoppedMembers(changed).toSorted()).toEqual(members)
  const environment = `tr '\\0' '\\n' <"/proc/$(systemctl show -p MainPID --value ${pathsOf(cell).unit})/environ"`
  for (const host of members)
    expect(await hostOutput(host, environment)).toContain(`ETCD_QUOTA_BACKEND_BYTES=${3 * 2 ** 30}\n`)
}

/** Shared state is stored before and after each run under the lock, and users need a run of their own. */
function freshCommands({ state, auth }: Cell): number {
  return 6 + (state === 'shared' ? 6 : 0) + (auth === 'users' ? 4 : 0)
}

function expectCommands(run: Run, most: number): void {
  expect(summaryOf(run).commands).toHaveProperty('node1')
  for (const [host, count] of Object.entries(summaryOf(run).commands)) {
    const names = eventsOf(run, 'command').flatMap((event) => (event.host === host ? [event.what] : []))
    expect(count, [host, ...names].join('\n')).toBeLessThanOrEqual(most)
  }
}
