import { setTimeout as sleep } from 'node:timers/promises'

import { expect } from 'vitest'

import { hostOutput, killHost } from '../../../lab/lab.ts'
import { untilHealthy } from '../../support/until-healthy.ts'
import type { Controller } from '../controller.ts'
import { keptKey } from '../expect-serving.ts'
import { timeZones } from '../home.ts'
import { pathsOf } from '../places.ts'
import { expectMemberList } from './members.ts'

export async function undoDeletion(controller: Controller): Promise<void> {
  await controller.etcdctl(`del ${keptKey}`)
  const [, revision = ''] = /--revision (\d+)/.exec(await controller.run('keys log', [keptKey])) ?? []
  expect(await controller.run('keys get', [keptKey, '--revision', revision])).toBe('yes')
  expect(await controller.run('keys diff', ['--revision', revision], { codes: [4] })).toContain(`deleted  ${keptKey}`)
  await controller.run('keys restore', [keptKey, '--revision', revision, '--yes'])
}

export async function saveSnapshots(controller: Controller): Promise<void> {
  const [name = ''] = /\d{4}[\dTZ-]+-node1/.exec(await controller.run('backup list')) ?? []
  await controller.run('backup fetch', [name, 'fetched.db'])
  await controller.run('snapshot status', ['fetched.db'])
  await controller.run('snapshot save', ['saved.db'])
  await controller.run('snapshot test', ['saved.db'])
}

export async function restoreSnapshot(controller: Controller): Promise<void> {
  await controller.etcdctl(`del ${keptKey}`)
  await controller.run('snapshot restore', ['--replace', 'saved.db', '--yes', '--no-snapshot'])
}

/** The moment is a time of day in the zone of the controller. */
export async function restoreMoment(controller: Controller): Promise<void> {
  const { cell } = controller
  // The first start may only wait for a run of the timer that has begun before the change.
  const unit = `${pathsOf(cell).unit}-backup-journal`
  const saveJournal = (): Promise<string> => hostOutput('node1', `systemctl start ${unit} && systemctl start ${unit}`)
  await controller.etcdctl('put /app/late in-the-journal')
  await saveJournal()
  const moment = await localTime(controller)
  await controller.etcdctl('del --prefix /app/')
  await saveJournal()
  await controller.run('snapshot restore', ['--replace', '--at', moment, '--yes'])
  expect(await controller.etcdctl('get /app/late --print-value-only')).toBe('in-the-journal\n')
}

/** Times have whole seconds, so nothing else happens within one of the result. */
async function localTime({ cell }: Controller): Promise<string> {
  await sleep(2000)
  const time = new Date().toLocaleString('sv', { timeZone: timeZones[cell.zone] })
  await sleep(1000)
  return time
}

/** The only member loses its data. Of more members, the majority of the hosts dies. */
export async function recover(controller: Controller): Promise<void> {
  const { cell, members } = controller
  if (members.length === 1) {
    await controller.run('snapshot save', ['last.db'])
    await controller.newHosts(members)
    await controller.run('recover', ['--from', 'last.db', '--yes'])
    return expectMemberList(controller)
  }
  const survivors = members.slice(0, Math.floor(members.length / 2))
  const lost = members.slice(survivors.length)
  const log = `journalctl -u ${pathsOf(cell).unit} --since @${(Date.now() / 1000).toFixed(3)}`
  await Promise.all(lost.map(killHost))
  await Promise.all(survivors.map((host) => untilHealthy(async () => /lost leader/.test(await hostOutput(host, log)))))
  await controller.run('recover', ['--gone', lost.join(','), '--yes'])
  expect(controller.members).toEqual(survivors)
  await expectMemberList(controller)
}
