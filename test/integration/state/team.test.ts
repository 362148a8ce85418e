import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { TlsOptions } from '#inventory/define.ts'
import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, stateFiles, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { fetchToken } from '../auth/clients.ts'
import { startCfssl, type CfsslService } from '../signer/cfssl-service.ts'
import { loseHost } from '../support/lose-host.ts'
import { withOtherHostKey } from '../support/other-host-key.ts'
import { eventsOf, eventText, expectDone, notesOf, problemsOf } from '../support/run-events.ts'
import { copyFolder, newSite, fetchTarball, type Site } from '../support/site.ts'

// Ana changes the cluster. In between, ben and a nightly job run with the directories and secrets of the first day.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const stateFile = '/var/lib/etcd-deploy/etcd.shared/test.age'
const secrets = {
  ETCD_STATE_PASSPHRASE: 'gulf-tidbit-overdue-snare-woven-clamp',
  ROOT: 'root-Pa55word',
  DB: 'leaked-Pa55word',
}
const [newPassword, mistyped] = ['new-Pa55word', 'gulf-tidbit-overdue-snare-woven-clam']
const homes = mkdtempSync(join(tmpdir(), 'etcd-deploy-team-'))
const long = { timeout: 600_000 }
const client = { isStopped: false, logins: 0, failures: 0, ended: Promise.resolve() }
type Name = 'ben' | 'nightly'
let ana: Site
let first: CfsslService
let second: CfsslService

beforeAll(async () => {
  ;[first, second] = await Promise.all([startCfssl('First'), startCfssl('Second'), labReset(hosts)])
  ana = await newSite({
    nodes: ['node1', 'node2'],
    state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
    auth: {
      root: { password: { env: 'ROOT' } },
      roles: { db: { readWrite: ['/db/'] } },
      users: { db: { roles: ['db'], password: { env: 'DB' } } },
    },
  })
  // Ana's certificates are due at once.
  Object.assign(ana.env, secrets, { PROFILE: 'aged' })
  ana.edit({ tls: signedBy(first, 'first'), ssh: { ...ana.inventory.ssh, key: 'ana-key' } })
  await expectDone(asAna('up'))
  for (const name of ['ben', 'nightly'] as const) {
    mkdirSync(join(homes, name, '.ssh'), { recursive: true })
    copyFileSync(stateFiles.knownHosts, join(homes, name, '.ssh/known_hosts'))
    await expectDone(run(name, ['state', 'fetch', `deploy@${labHost('node1').address}`, '--ssh-key', stateFiles.key]))
    copyFolder(join(homes, name), join(homes, `${name}-first-day`))
  }
}, long.timeout)

afterAll(async () => {
  client.isStopped = true
  await Promise.all([first.stop(), second.stop(), client.ended])
  ana.remove()
  rmSync(homes, { recursive: true })
})

test('a new member is read and renewed with the login of each controller', long, async () => {
  ana.edit({ nodes: { ...ana.inventory.nodes, node3: { address: labHost('node3').address } } })
  const added = await asAna('member add', 'node3', '--yes')
  expect(added.code, eventText(added)).toBe(0)
  const [before, file] = [await certificates(), inventoryOf('nightly')]
  // The hosts record the interval. The default of one day is too long for these certificates.
  const nightly = await run('nightly', ['maintain', '--every', '1h'])
  expect(await renewedSince(before), eventText(nightly)).toEqual(hosts)
  expect([nightly.code, inventoryOf('nightly')], eventText(nightly)).toEqual([0, file])
  await expectDone(run('ben', ['start', '--on', 'node3']))
  expect(notesOf(added)).not.toMatch(/shared state \d/)
})

test('a changed password stays', long, async () => {
  ana.env['DB'] = newPassword
  await expectDone(asAna('up', '--yes'))
  client.ended = keepLoggingIn()
  await expectDone(run('ben', ['state', 'fetch', '--update-inventory']))
  expect(inventoryOf('ben')).toContain(labHost('node3').address)
  expect(problemsOf(await run('ben', ['up', '--yes']))).toMatchObject([{ code: 'password-replaced' }])
  expect(await logsIn(secrets.DB)).toBe(false)
})

test('after a move to another signer, maintain names one step, and then renews', long, async () => {
  ana.edit({ tls: signedBy(second, 'second') })
  await expectDone(asAna('rotate-certs', '--ca', '--no-pause', '--no-snapshot', '--yes'))
  backToFirstDay()
  const before = await certificates()
  const nightly = await run('nightly', ['maintain'])
  const finding = eventsOf(nightly, 'warning').filter(({ code }) => code === 'signer-outdated')
  const steps = suggestionsOf(`${JSON.stringify({ finding })}\n`)
  expect([nightly.code, steps.length], eventText(nightly)).toEqual([4, 1])
  expect(suggestionsOf(nightly.stdout).flat()).not.toContain('--ca')
  expect(existsSync(join(homes, 'nightly/ran-second'))).toBe(false)
  await expectDone(run('nightly', steps.flat()))
  await expectDone(run('nightly', ['maintain']))
  expect(await renewedSince(before)).toEqual(hosts)
})

test('a mistyped passphrase on an outdated controller replaces no state', long, async () => {
  backToFirstDay()
  const env = { ETCD_STATE_PASSPHRASE: mistyped }
  const before = await onAll(`sha256sum ${stateFile}*`)
  const up = await run('ben', ['up'], env)
  const resolve = await run('ben', ['state', 'resolve', '--keep', 'local', '--yes'], env)
  expect([...problemsOf(up), ...problemsOf(resolve)]).toMatchObject([
    { code: 'passphrase-wrong' },
    { code: 'pki-outdated' },
  ])
  expect(suggestionsOf(up.stdout)).toEqual([])
  expect(await onAll(`sha256sum ${stateFile}*`)).toEqual(before)
  await expectDone(run('ben', suggestionsOf(resolve.stdout).flat()))
})

test('ben finishes a killed upgrade with the command that status names', long, async () => {
  ana.edit({ version: labRelease['3.7'], binaries: { file: await fetchTarball(labRelease['3.7']) } })
  const killAfter = '"change-end".*"what":"restart'
  const killed = await withAnasKey(() => ana.run(['upgrade', '--yes', '--no-snapshot'], { killAfter }))
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
  backToFirstDay()
  const status = await run('ben', ['status'])
  expect(suggestionsOf(status.stdout), status.stdout).toContainEqual(['upgrade'])
  await expectDone(run('ben', ['upgrade']))
  // By now, the first day's files have other members, passwords, signer and release than the cluster.
  await othersFollowAllAdvice()
  client.isStopped = true
  await client.ended
  expect([client.logins > 0, client.failures, await logsIn(secrets.DB)]).toEqual([true, 0, false])
})

test('ben recovers the cluster with his old file, and ana gets the result', long, async () => {
  backToFirstDay()
  const file = inventoryOf('ben')
  await Promise.all([loseHost('node2'), loseHost('node3')])
  await expect.poll(async () => (await asAna('status')).code, { timeout: 120_000 }).toBe(1)
  await expectDone(run('ben', ['recover', '--gone', 'node2,node3', '--yes']))
  expect(inventoryOf('ben')).toBe(file)
  await expectDone(asAna('state fetch', '--update-inventory'))
  expect(readFileSync(ana.file, 'utf8')).not.toContain('node2')
  await expectDone(asAna('plan'))
  expect(await logsIn(newPassword)).toBe(true)
})

test('an outdated controller can stop the cluster, although another machine has an old address', long, async () => {
  backToFirstDay()
  await labReset(['node2'])
  await expectDone(withOtherHostKey('node2', () => run('nightly', ['stop', '--yes'])))
  await expectDone(asAna('start'))
})

test('the state with a lost passphrase is renamed, not deleted', long, async () => {
  const before = await hostOutput('node1', `sha256sum <${stateFile}`)
  ana.env['ETCD_STATE_PASSPHRASE'] = mistyped
  await expectDone(asAna('state resolve', '--keep', 'local', '--yes'))
  expect(await hostOutput('node1', `cat ${stateFile}.unread-* | sha256sum`)).toBe(before)
})

/** Runs each suggested command once, also those that such a command suggests. Afterwards, ana must have nothing to apply. */
async function othersFollowAllAdvice(): Promise<void> {
  backToFirstDay()
  for (const [name, commands] of [
    ['ben', ['status', 'plan', 'up']],
    ['nightly', ['maintain']],
  ] as const) {
    const lines = new Set<string>(commands)
    for (const line of lines) {
      // After a slow restart, `diagnose` suggests `exec --rolling -- COMMAND`.
      const done = await run(name, line.replace(/ -- COMMAND$/, ' -- true').split(' '))
      expect([0, 3, 4], `${line}: ${done.stdout}${done.stderr}`).toContain(done.code)
      // A timer would outlive the test on this machine.
      for (const args of suggestionsOf(done.stdout)) if (!args.includes('--install')) lines.add(args.join(' '))
    }
  }
  const plan = await asAna('plan', '--detailed-exitcode')
  expect(plan.code, eventText(plan)).toBe(0)
  expect(eventsOf(plan, 'warning').map(({ code }) => code)).not.toContain('inventory-outdated')
}

function run(name: Name, args: readonly string[], env: Record<string, string> = {}): Promise<Run> {
  const cwd = join(homes, name)
  const own = { HOME: cwd, XDG_STATE_HOME: join(homes, 'logs'), PROFILE: 'server' }
  return runEtcdDeploy([...args, '--json'], { cwd, env: { ...secrets, ...own, ...env }, timeoutMs: 200_000 })
}

function asAna(...args: string[]): Promise<Run> {
  return withAnasKey(() => ana.run(args))
}

/** Her key does not exist while another controller runs, as on another machine. */
function withAnasKey(work: () => Promise<Run>): Promise<Run> {
  const key = join(ana.folder, 'ana-key')
  copyFileSync(stateFiles.key, key)
  return work().finally(() => rmSync(key))
}

/** Only ana's directory gets the file of the CA. The program leaves a mark in the directory of its controller. */
function signedBy(service: CfsslService, name: string): TlsOptions {
  copyFileSync(service.ca.chain, join(ana.folder, `${name}.pem`))
  const sign = service.signer('$PROFILE').signWith?.slice(0, -1).join(' ')
  const signWith = ['sh', '-c', `touch ran-${name}; ${sign} "$0"`, '{request}']
  return { mode: 'server', signer: { ca: `${name}.pem`, signWith, for: ['server'] } }
}

function backToFirstDay(): void {
  for (const name of ['ben', 'nightly']) {
    rmSync(join(homes, name), { recursive: true })
    copyFolder(join(homes, `${name}-first-day`), join(homes, name))
  }
}

function inventoryOf(name: Name): string {
  return readFileSync(join(homes, name, 'inventory.ts'), 'utf8')
}

function onAll(command: string): Promise<string[]> {
  return Promise.all(hosts.map((host) => hostOutput(host, command)))
}

function certificates(): Promise<string[]> {
  return onAll('find /etc/etcd -name server.crt -exec cat {} +')
}

async function renewedSince(before: readonly string[]): Promise<NodeName[]> {
  const now = await certificates()
  return hosts.filter((_, index) => now[index] !== before[index])
}

/** Like a real client, it tries the next member if one restarts. */
async function logsIn(password: string): Promise<boolean> {
  const ca = [first, second].map((service) => readFileSync(service.ca.root, 'utf8')).join('')
  for (const host of [...hosts, ...hosts])
    if ((await fetchToken(host, { ca }, 'db', password).catch(() => undefined)) !== undefined) return true
  return false
}

async function keepLoggingIn(): Promise<void> {
  while (!client.isStopped) {
    client[(await logsIn(newPassword)) ? 'logins' : 'failures']++
    await sleep(1000)
  }
}
