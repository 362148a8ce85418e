import { afterAll, beforeAll, expect, test } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { eventText, expectDone, problemsOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { nodesOf } from './members.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3', 'node4', 'node5']
const timeout = 300_000
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts.slice(0, 4) })
  await expectDone(site.run('up'))
  await hostOutput('node1', 'etcdctl put kept yes')
})
afterAll(() => site.remove())

async function expectAdvice(line: string, advice: string): Promise<void> {
  const refused = await site.run([line, '--yes'])
  expect(refused.code, eventText(refused)).toBe(3)
  const advised = suggestionsOf(refused.stdout).map((args) => args.join(' '))
  expect(advised, eventText(refused)).toContainEqual(expect.stringContaining(advice))
}

async function addUntil(change: string): Promise<void> {
  site.edit({ nodes: nodesOf(...hosts) })
  const killed = await site.run(['member add', 'node5', '--yes'], { killAfter: `"change-end".*${change}` })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
}

test('start leaves the new member of an unfinished add to that command', { timeout }, async () => {
  await addUntil('add node5 to')
  expect(eventText(await site.run('start'))).toContain('not started, as member add is unfinished')
  await addUntil('make node5 a voter')
  expect(eventText(await site.run('start'))).not.toContain('not started')
})

test('a removal ends an add whose member votes, and a replacement needs its disk', { timeout }, async () => {
  await labReset(['node2', 'node3'])
  await expectAdvice('member add node5', 'member remove node2')
  await expectAdvice('member replace node3', 'member remove node')
  await expectDone(site.run(['member remove', 'node2', '--yes']))
  expect(await hostOutput('node3', 'ls -d /etc/etcd /var/lib/etcd 2>/dev/null || :')).toBe('')
  await hostOutput('node3', 'echo /dev/lost /var/lib/etcd xfs defaults 0 0 >>/etc/fstab')
  const refused = await site.run(['member replace', 'node3', '--yes'])
  expect(problemsOf(refused), eventText(refused)).toMatchObject([{ code: 'data-not-mounted' }])
  await hostOutput('node3', 'sed -i /lost/d /etc/fstab')
  await expectDone(site.run(['member replace', 'node3', '--yes']))
  await expectDone(site.run(['plan', '--detailed-exitcode']))
  expect(await hostOutput('node3', 'etcdctl get kept --consistency s --print-value-only')).toBe('yes\n')
})

test('a cancelled replacement leaves no record of a resting operation on the new host', { timeout }, async () => {
  const records = () => hostOutput('node2', 'find /var/lib/etcd-deploy -name operation.json')
  await labReset(['node2'])
  await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot']))
  const replace = ['member replace', 'node5', '--with', labHost('node2').address, '--yes', '--no-snapshot']
  await site.run(replace, { killAfter: '"record-written"' })
  expect(await records()).not.toBe('')
  await expectDone(site.run(['member replace', 'node5', '--abort', '--yes']))
  expect(await records()).toBe('')
  await expectDone(site.run(['rotate-certs', '--ca', '--abort', '--no-pause']))
})
