import { afterAll, beforeAll, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { hostOutput, labHost, labReset, onHost } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { problemText, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { installEtcdctl, members, startOn } from './programs.ts'
import { clientStatus } from './verdicts.ts'

const { address } = labHost('node4')
const endpoints = members.map((name) => `https://${labHost(name).address}:2379`).join(',')
const app = `app --endpoints ${endpoints} --cacert /etc/app/ca.crt --command-timeout 15s`
const deliver = { to: [address], directory: '/etc/app', reloadWith: ['sh', '-c', 'systemctl try-restart app || :'] }
const clients = { app: { cn: 'app', deliver } }
const long = { timeout: 600_000 }
const patience = { timeout: 90_000, interval: 1000 }
let site: Site

beforeAll(async () => {
  await labReset(['node4'])
  site = await newCluster(members, { tls: { mode: 'server', clients } })
  await installEtcdctl('node4', site.inventory.version)
  await hostOutput('node4', 'mv /var/tmp/etcdctl /usr/local/bin/app')
}, 600_000)

afterAll(async () => {
  site.remove()
  await labReset([...members, 'node4'])
})

test('up pauses while members still serve a client, and can go back or continue', long, async () => {
  await watchWith(app)
  site.edit({ tls: { mode: 'mutual', clients } })
  const restarted = await expectPause(app, 'up')
  site.edit({ tls: { mode: 'server', clients } })
  expect(summaryOf(await expectEnd(site.run('up'), 0, /run-end/)).restarted.toSorted()).toEqual(restarted.toSorted())

  await watchWith(app)
  site.edit({
    tls: {
      mode: 'mutual',
      clients: {
        ...clients,
        added: { cn: 'added', deliver: { to: [address], directory: '/etc/added', reloadWith: ['true'] } },
      },
    },
  })
  const first = await expectPause(app, 'up')
  await hostOutput('node4', 'test -s /etc/added/added.crt')
  const rest = summaryOf(await expectEnd(site.run('up'), 4, /client-rejected/))
  expect([...first, ...rest.restarted].toSorted()).toEqual(members)
  await expect.poll(async () => (await clientStatus(site)).code, patience).toBe(4)
  const diagnosis = await site.run('diagnose')
  expect(diagnosis.stdout).toContain(`the client at ${address}`)
  expect(diagnosis.code).toBe(4)
})

test('the last stage of a CA rotation pauses for a client with a copy of its old certificate', long, async () => {
  await hostOutput('node4', 'cp -aL /etc/app /etc/copy')
  const stale = `${app} --cert /etc/copy/app.crt --key /etc/copy/app.key`
  await watchWith(stale)
  await expectPause(stale, 'rotate-certs', '--ca', '--no-snapshot')
  await watchWith(stale.replaceAll('/copy/', '/app/'))
  await expectEnd(site.run(['rotate-certs', '--ca', '--no-snapshot', '--yes']), 0, /members trust only .*valid until/)
  expect(await clientStatus(site)).toMatchObject({ code: 0 })
})

async function watchWith(client: string): Promise<void> {
  await startOn('node4', 'app', `exec ${client} watch a`)
  await expect
    .poll(async () => (await onHost('node4', `ss -tnp state established | grep -c '"app"'`)).stdout, patience)
    .toBe('3\n')
}

/** Returns the members that the command has restarted. */
async function expectPause(client: string, ...words: string[]): Promise<string[]> {
  const run = await expectEnd(site.run([...words, '--yes'], { timeoutMs: 400_000 }), 4, coded('client-rejected'))
  expect(problemText(run)).toContain(`${address} (app`)
  expect(summaryOf(run).pausedAfter).toMatch(/^the restart of node/)
  expect(await hostOutput('node4', `${client} put a b`)).toBe('OK\n')
  return summaryOf(run).restarted
}
