import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { program } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { eventText, expectDone, notesOf, problemsOf } from '../support/run-events.ts'
import { newSite, fetchTarball, type Site } from '../support/site.ts'

// Ana enables TLS, upgrades, and replaces a secret of the backups. Ben keeps the file and the secret of the first day.
const env = { PASSPHRASE: 'gulf-tidbit-overdue-snare-woven-clamp', KEY: 'old' }
const agreed = ['--yes', '--allow-downtime', '--no-snapshot']
let ana: Site
let ben: Site

beforeAll(async () => {
  await labReset(['node1'])
  ana = await newSite({
    nodes: ['node1'],
    tls: { mode: 'off' },
    state: { passphrase: { env: 'PASSPHRASE' } },
    backup: { every: '6h', copyWith: ['true', '{file}'], secrets: { key: { env: 'KEY' } } },
  })
  Object.assign(ana.env, env)
  await expectDone(ana.run('up'))
  ben = await newSite({ ...ana.inventory, nodes: ['node1'], from: ana })
  Object.assign(ben.env, env)
  await expectDone(ana.run(['tls enable', '--no-pause', ...agreed]))
  ana.edit({
    tls: { mode: 'mutual' },
    version: labRelease['3.7'],
    binaries: { file: await fetchTarball(labRelease['3.7']) },
  })
  await expectDone(ana.run(['upgrade', ...agreed]))
  await expectDone(ana.run('up', { env: { KEY: 'new' } }))
}, 400_000)

afterAll(() => {
  for (const site of [ana, ben]) site.remove()
})

test('status judges the cluster by the applied values, and names the update', async () => {
  await expectDone(ben.run('logs'))
  const status = await ben.run('status', { env: { KEY: 'new' } })
  expect(status.code, status.stdout).toBe(0)
  expect(status.stderr).toContain('--update-inventory')
})

test('a command that would apply the old file advises only the update', async () => {
  for (const command of [
    ['up', '--yes'],
    ['upgrade', ...agreed],
  ]) {
    const run = await ben.run(command, { env: { KEY: 'new' } })
    const advice = new Set(suggestionsOf(run.stdout).map((args) => args.slice(0, 2).join(' ')))
    expect([run.code, [...advice]], eventText(run)).toEqual([3, ['state fetch']])
  }
})

/** Runs Ben's `up` on a terminal, and gives the answer to its first question. A second one would end in a timeout. */
async function upOnTerminal(answer: 'y' | 'n'): Promise<{ exit: unknown; screen: string }> {
  const child = spawn('script', ['-qec', `stty cols 200; '${process.execPath}' '${program}' up`, '/dev/null'], {
    cwd: ben.folder,
    env: { ...process.env, ...ben.env, KEY: 'new' },
    timeout: 100_000,
  })
  let screen = ''
  child.stdout.on('data', (text) => {
    const wasAsked = screen.includes('[y/N]')
    screen += String(text)
    if (!wasAsked && screen.includes('[y/N]')) child.stdin.write(`${answer}\n`)
  })
  const exit = await once(child, 'exit')
  return { exit, screen }
}

test('on a terminal, a no to the update ends up, without a question about undoing', async () => {
  const { exit, screen } = await upOnTerminal('n')
  expect(exit, screen).toEqual([3, null])
  expect(screen).toContain('only if you want to undo their changes, add --yes')
})

test('on a terminal, up updates the file after one question, and continues', async () => {
  const { exit, screen } = await upOnTerminal('y')
  expect(exit, screen).toEqual([0, null])
  expect(readFileSync(ben.file, 'utf8')).toMatch(new RegExp(`${labRelease['3.7'].replaceAll('.', '\\.')}[^]*mutual`))
})

test('the replaced secret of the backups is not installed again', async () => {
  expect(problemsOf(await ben.run(['up', '--yes']))).toMatchObject([{ code: 'password-replaced', exitCode: 3 }])
})

test('certs request --discard takes the locks only once', async () => {
  await expectDone(ana.run(['certs request', '--discard']))
})

test('ben cancels the addition of a node that his file never had, and its host keeps no state', async () => {
  for (const site of [ana, ben]) site.env['KEY'] = 'new'
  await labReset(['node2'])
  ana.edit({ nodes: { ...ana.inventory.nodes, node2: { address: labHost('node2').address } } })
  const killed = await ana.run(['member add', 'node2', '--yes'], { killAfter: '"change-end"' })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
  const aborted = await ben.run(['member add', 'node2', '--abort'])
  expect(notesOf(aborted), eventText(aborted)).toContain('etcd-deploy member remove node2')
  for (const command of ['state fetch --update-inventory', 'member remove node2 --yes', 'plan --detailed-exitcode'])
    await expectDone(ben.run(command))
  expect(await hostOutput('node2', 'find /var/lib -name test.age')).toBe('')
})
