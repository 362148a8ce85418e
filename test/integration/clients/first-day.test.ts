import { describe, expect, onTestFinished, test } from 'vitest'

import type { HistoryJson } from '#features/history/command.ts'
import { hostOutput, labHost } from '../../lab/lab.ts'
import { eventsOf, eventText, expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { withHosts } from './with-hosts.ts'

const secrets = { CA: 'plank-mimic-tundra', STATE: 'gulf-tidbit-overdue-snare-woven-clamp', COPIES: 'violet-crank' }
let site: Site

/** Runs a command that must succeed, and returns its warnings about a client that is not installed. */
async function waitingIn(command: string): Promise<string[]> {
  const run = await site.run(command)
  expect(run.code, eventText(run)).toBe(0)
  return eventsOf(run, 'warning').flatMap(({ message }) => /the \w+ \w+ does not exist/.exec(message) ?? [])
}

describe('etcd is set up before its client', () => {
  withHosts(['node1'], (made) => (site = made))

  test('plan and up name the missing user, and the cluster counts as created', async () => {
    const reloadWith = ['systemctl', 'reload-or-restart', 'patroni']
    const deliver = { to: [labHost('node4').address], directory: '/etc/patroni/etcd', owner: 'postgres', reloadWith }
    site.edit({
      tls: { pki: { passphrase: { env: 'CA' } }, clients: { patroni: { cn: false, deliver } } },
      state: { passphrase: { env: 'STATE' } },
      backup: { copyWith: ['true', '{file}'], secrets: { key: { env: 'COPIES' } } },
    })
    Object.assign(site.env, secrets)
    for (const command of ['plan', 'up']) expect(await waitingIn(command)).toEqual(['the user postgres does not exist'])
    const { entries } = JSON.parse((await site.run('history')).stdout) as HistoryJson
    expect(entries).toMatchObject([{ command: 'up', result: 'done' }])
    const advised = expect.stringMatching(/user postgres[^]*install the client there/)
    expect(await site.run('status')).toMatchObject({ code: 4, stdout: advised })
  })

  test('the files do not wait for its unit', async () => {
    await hostOutput('node4', 'useradd postgres')
    for (const command of ['plan', 'up']) expect(await waitingIn(command)).toEqual(['the unit patroni does not exist'])
    expect(await hostOutput('node4', 'stat -c %U /etc/patroni/etcd/patroni.key')).toBe('postgres\n')
    expect((await site.run('status')).code).toBe(4)
  })

  test('once it is installed, up reloads it, and nothing needs attention', async () => {
    const unit = '[Service]\nExecStart=/bin/sleep infinity\n'
    await hostOutput('node4', 'cat >/etc/systemd/system/patroni.service; systemctl daemon-reload', unit)
    expect(await waitingIn('up')).toEqual([])
    expect(await hostOutput('node4', 'systemctl is-active patroni')).toBe('active\n')
    await expectDone(site.run('status'))
  })

  test('a second controller learns of all missing secrets at once', async () => {
    const second = await newSite({ ...site.inventory, nodes: ['node1'] })
    onTestFinished(() => second.remove())
    const run = await second.run('plan')
    expect(run.code).not.toBe(0)
    for (const name of Object.keys(secrets)) expect(run.stdout).toContain(`variable ${name}`)
    await expectDone(second.run('plan --detailed-exitcode', { env: secrets }))
  })
})
