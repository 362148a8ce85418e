import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { startEtcdDeploy } from '../kill/started.ts'
import { readKeysOn, long, loseHosts, lost, recover, readClusterStatus, three } from '../recovery/lost-quorum.ts'
import { expectHealthy } from '../support/cluster.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, expectDone, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const marker = 'FROM-THE-HOST'
const recordOnHost = '/var/lib/etcd-deploy/etcd/operation.json'
let site: Site

beforeAll(async () => {
  site = await newCluster(three)
  await hostOutput('node1', 'etcdctl put kept yes')
})
afterAll(() => site.remove())

test('cancels a removal, and takes neither its command nor its edit from the hosts', async () => {
  const imported = join(site.folder, 'imported')
  // The next change would come too soon after the event for a signal.
  await site.run(['member remove', 'node3', '--yes', '--no-snapshot'], { killAt: 2 })
  rmSync(localRecord())
  await plant(['node1', 'node2'], ({ edit }) => ({
    edit: { ...(edit as object), was: [`}, x: (await import('node:fs')).writeFileSync('${imported}', ''), y: {\n`] },
  }))
  const plan = await site.run('plan')
  expect(problemText(plan)).toMatch(/claimed by node1, node2[^]*finish it: etcd-deploy member remove node3 -i \S+$/m)
  expect(plan.stdout).not.toContain(marker)
  const cancelled = await site.run(['member remove', 'node3', '--abort', '--yes'])
  expect(cancelled.code, eventText(cancelled)).toBe(0)
  expect(existsSync(imported)).toBe(false)
  expect(cancelled.stdout).toContain(`node3: { address: '${labHost('node3').address}' }`)
  site.edit({})
  expect((await readClusterStatus(site)).operation).toBeNull()
})

test('finishes a change of a port with the command that status prints', long, async () => {
  const before = readFileSync(site.file)
  await interrupt(['change-ip', 'node3', '--peer-port', '2480', '--yes', '--no-snapshot'])
  // The edit of the inventory has not reached the second controller.
  writeFileSync(site.file, before)
  await expectClaimed(['change-ip', '--yes'])
  await finishAsPrinted('change-ip node3 --peer-port 2480')
  expect(await hostOutput('node1', 'etcdctl member list')).toContain(':2480')
})

test('runs only the command that its user types', long, async () => {
  const words = ['--on', 'node2', '--sudo', '--', 'touch', '/run/typed']
  await interrupt(['exec', '--rolling', ...words])
  await expectClaimed(['exec', '--rolling', '--continue', '--yes'], 'operation-unfinished')
  await expectDone(site.run(['exec', '--rolling', ...words]))
  await hostOutput('node2', 'test -e /run/typed')
})

test('rolls a CA rotation back only if its user says so, and then to the CA in pki/', long, async () => {
  await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot']))
  rmSync(localRecord())
  await plant(three, () => ({ direction: 'back' }))
  await expectClaimed(['rotate-certs', '--ca', '--continue', '--yes'])
  await plant(three, () => ({ from: 2, direction: 'forward' }))
  const again = await site.run(['rotate-certs', '--ca'])
  expect(eventsOf(again, 'pause'), eventText(again)).toHaveLength(1)
  expect(JSON.parse(readFileSync(localRecord(), 'utf8'))).toMatchObject({ args: { from: 1 } })
  rmSync(localRecord())
  await expectDone(site.run(['rotate-certs', '--ca', '--abort', '--no-pause']))
  expect((await readClusterStatus(site)).operation).toBeNull()
})

test('finishes a restore with its own copy of the snapshot', long, async () => {
  const file = join(site.folder, 'saved.db')
  await expectDone(site.run(['snapshot save', file]))
  await interrupt(['snapshot restore', '--replace', file, '--yes', '--no-snapshot'])
  expect((await readClusterStatus(site)).operation?.finish).toBe(
    `etcd-deploy snapshot restore --replace FILE -i ${site.file}`,
  )
  await expectDone(site.run(['snapshot restore', '--replace', file, '--yes']))
  await expectHealthy('node1')
})

test('finishes a recovery, and writes no file that a host names', long, async () => {
  // Only a large database stays on its host, and is copied to the controller in the end.
  const fill = 'for n in $(seq 36); do head -c 750000 /dev/urandom | base64 -w 0 | etcdctl put large; done'
  await hostOutput('node1', fill)
  await loseHosts(lost)
  await untilLeaderless('node1')
  const own = join(site.folder, 'own-file')
  writeFileSync(own, 'of the controller')
  await interrupt(recover)
  await plant(['node1'], ({ onHost }) => ({ copy: { of: onHost, to: own } }))
  await expectClaimed(['recover', '--yes'])
  await expectClaimed(recover)
  await finishAsPrinted('recover --gone node2,node3 --from node1')
  expect(readFileSync(own, 'utf8')).toBe('of the controller')
  expect(await readKeysOn('node1')).toContain('kept')
})

/** Kills a command once the hosts have its record. Without the local record, the site is like a second controller. */
async function interrupt([command = '', ...words]: string[]): Promise<void> {
  const controller = startEtcdDeploy([...command.split(' '), '-i', site.file, '--json', ...words], site.env)
  await controller.printed(/"type":"record-written"/)
  controller.signal('SIGKILL')
  await controller.ended
  rmSync(localRecord())
}

async function plant(hosts: NodeName[], more: (args: Record<string, unknown>) => object): Promise<void> {
  const record = JSON.parse(await hostOutput('node1', `cat ${recordOnHost}`)) as { args: Record<string, unknown> }
  const planted = { ...record, args: { ...record.args, ...more(record.args) }, finish: `true; echo ${marker}` }
  for (const host of hosts) await hostOutput(host, `cat >${recordOnHost}`, JSON.stringify(planted))
}

async function expectClaimed(command: string[], code = 'operation-claimed'): Promise<void> {
  const run = await site.run(command)
  expect(run.code, eventText(run)).toBe(3)
  expect(run.stdout).toContain(`"code":"${code}"`)
  expect(existsSync(localRecord())).toBe(false)
}

async function finishAsPrinted(words: string): Promise<void> {
  const finish = `etcd-deploy ${words} -i ${site.file}`
  expect((await readClusterStatus(site)).operation).toMatchObject({ finish, claimed: true })
  await expectDone(site.run([...words.split(' '), '--yes']))
  expect((await readClusterStatus(site)).operation).toBeNull()
}

function localRecord(): string {
  return join(site.folder, '.etcd-deploy', 'test.operation.json')
}
