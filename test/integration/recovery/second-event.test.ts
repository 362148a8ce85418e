import type { ChildProcess } from 'node:child_process'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { coded } from '../../facts.ts'
import { onTerminal, type Terminal } from '../../instruments/on-terminal.ts'
import { program } from '../../instruments/run-cli.ts'
import { isStopped } from '../../instruments/while-stopped.ts'
import { hostOutput } from '../../lab/lab.ts'
import { expectEqualVoters, makeLarge } from '../support/large-database.ts'
import { nodesInFile, untilLeaderless } from '../support/lost-hosts.ts'
import { expectEnd, runHeld } from '../support/restores.ts'
import { eventsOf, eventText, expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import {
  deployClusterOn,
  long,
  loseHosts,
  lost,
  put,
  readClusterStatus,
  readKeysOn,
  recover,
  three,
} from './lost-quorum.ts'

// Something else happens while a restore runs or rests.

const replace = ['snapshot restore', '--replace']

test('after an interruption and the death of a host, a serving cluster ends only after a question', long, async () => {
  const site = await deployClusterOn(three)
  const file = await saveEarly(site)
  const interrupt = async (): Promise<void> => {
    expect((await site.run([...replace, file, '--yes'], { killAtStep: 'run' })).signal).toBe('SIGKILL')
  }
  await interrupt()
  await put('node1', 'late')
  const showNode3 = await loseHosts(['node3'])
  await expectDone(site.run(['snapshot restore', '--abort']))
  expect(await readKeysOn('node1')).toEqual(['early', 'late'])

  await showNode3()
  await expectDone(site.run('up'))
  await interrupt()
  await put('node1', 'later')
  await loseHosts(['node3'])
  await put('node1', 'latest')
  const resumed = [...replace, file, '--gone', 'node3']
  const refused = await expectEnd(site.run(resumed), 3, coded('input-needed'))
  expect(eventsOf(refused, 'warning').at(-1)).toMatchObject({ code: 'writes-lost' })
  expect(eventText(refused)).toContain('keys that are lost: 3')
  expect(await readKeysOn('node2')).toEqual(['early', 'late', 'later', 'latest'])
  await expectDone(site.run([...resumed, '--yes']))
  expect(await readKeysOn('node2')).toEqual(['early'])
})

test('an answer in a second terminal does not harm another restore', long, async () => {
  const site = await deployClusterOn(three)
  await makeLarge(site)
  const file = await saveEarly(site)
  const declining = await atQuestion(site, `snapshot restore --replace ${file}`, 'to continue:')
  const confirming = await atQuestion(site, `snapshot restore --replace ${file}`, 'to continue:')
  await runHeld(site, [...replace, file, '--yes'], '"step":"run"', async () => {
    declining.type('no')
    expect(await declining.ended, declining.screen()).toBe(3)
  })
  await expectEqualVoters(three)

  // The open question was about the cluster that has been replaced meanwhile.
  await put('node1', 'late')
  confirming.type(site.inventory.cluster)
  expect(await confirming.ended, confirming.screen()).toBe(3)
  expect(confirming.screen()).toContain('the cluster has changed')
  expect(await readKeysOn('node3')).toEqual(expect.arrayContaining(['early', 'late']))
  expect(await readClusterStatus(site)).toMatchObject({ operation: null })
})

test('hosts that return after their first login has failed get their cluster back', long, async () => {
  const site = await deployClusterOn(three)
  await put('node1', 'early')
  const { clusterId } = await readClusterStatus(site)
  const show = await loseHosts(lost)
  await untilLeaderless('node1')
  const built = '"change-end".*restore the snapshot'

  let child: ChildProcess | undefined
  const running = site.run(recover, {
    killAfter: built,
    signal: 'SIGSTOP',
    onStart: (started) => void (child = started),
  })
  await expect.poll(() => isStopped(child?.pid), { timeout: 120_000 }).toBe(true)
  await show()
  await Promise.all(lost.map((host) => hostOutput(host, 'systemctl start --no-block etcd')))
  child?.kill('SIGCONT')
  await expectEnd(running, 3, coded('member-not-gone'))
  await put('node1', 'late')
  expect(await readKeysOn('node1')).toEqual(['early', 'late'])
  expect(nodesInFile(site)).toEqual(three)
  expect(await hostOutput('node1', 'ls /var/lib/etcd')).toBe('member\n')
  expect(await readClusterStatus(site)).toMatchObject({ clusterId, operation: null })

  await loseHosts(lost)
  await untilLeaderless('node1')
  const interrupted = await site.run(recover, { killAfter: built, signal: 'SIGINT' })
  expect([interrupted.code, eventText(interrupted)]).toEqual([
    130,
    expect.stringContaining('the survivors stay stopped'),
  ])
})

test('a recovery is not finished beside a quorum of the old cluster that has returned', long, async () => {
  const site = await deployClusterOn(three)
  await put('node1', 'early')
  const show = await loseHosts(lost)
  await untilLeaderless('node1')
  await site.run(recover, { killAfter: '"change-end".*rename the data' })
  await show()
  await Promise.all(lost.map((host) => hostOutput(host, 'systemctl start --no-block etcd')))
  await put('node2', 'elsewhere')
  await expectEnd(site.run(recover), 3, coded('member-not-gone'))
  expect(await hostOutput('node1', 'pgrep -x etcd || :')).toBe('')

  await loseHosts(lost)
  await expectDone(site.run(recover))
  expect(await readKeysOn('node1')).toEqual(['early'])
})

test('the source and the loss stand directly above each question, and the tasks at the end', long, async () => {
  // The delivery to a host that `recover` removes must not become a task.
  const app = { cn: 'app', deliver: { to: ['node1', 'node3'], directory: '/etc/app' } }
  const site = await deployClusterOn(three, { tls: { clients: { app } } })
  const file = await saveEarly(site)
  await put('node1', 'late')
  const restore = await atQuestion(site, `snapshot restore --replace ${file}`, 'to continue:')
  expect(linesAbove(restore, 'The restore replaces')).toMatch(
    /will be lost[^]*keys that are lost: 1[^]*source: .*early\.db[^]*do first: /,
  )
  restore.type('no')
  await restore.ended

  await loseHosts(lost)
  await untilLeaderless('node1')
  const terminal = await atQuestion(site, 'recover', '[y/N]')
  expect(linesAbove(terminal, 'Have you')).toMatch(/will be lost[^]*source: .*node1[^]*do first: .*cannot start again/)
  terminal.type('y')
  await expect.poll(() => terminal.screen(), { timeout: 60_000 }).toContain('to continue:')
  expect(linesAbove(terminal, 'recover replaces')).toMatch(/will be lost[^]*source: .*node1.*$/)
  terminal.type(site.inventory.cluster)
  expect(await terminal.ended, terminal.screen()).toBe(0)
  expect(terminal.screen().trimEnd()).toMatch(
    /Left for you to do:\n {2}1\. .*\n.*certs revoke app.*\n {2}2\. .*\n.*endpoints.*\n {2}3\. .*\n.*member remove.*\n {2}4\. .*member add.*$/,
  )
})

async function saveEarly(site: Site): Promise<string> {
  const file = join(site.folder, 'early.db')
  await put('node1', 'early')
  await expectDone(site.run(['snapshot save', file]))
  return file
}

async function atQuestion(site: Site, command: string, prompt: string): Promise<Terminal> {
  const terminal = onTerminal(`'${process.execPath}' '${program}' ${command}`, { cwd: site.folder, env: site.env })
  onTestFinished(() => terminal.kill())
  await expect.poll(() => terminal.screen(), { timeout: 120_000 }).toContain(prompt)
  return terminal
}

/** The last eight lines before the question that begins with these words. */
function linesAbove(terminal: Terminal, question: string): string {
  const screen = terminal.screen()
  return screen.slice(0, screen.lastIndexOf(question)).trimEnd().split('\n').slice(-8).join('\n')
}
