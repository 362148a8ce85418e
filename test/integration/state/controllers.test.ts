import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { Inventory } from '#inventory/define.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { runEtcdDeploy, type Run, type RunOptions } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, stateFiles, type NodeName } from '../../lab/lab.ts'
import { expectSaved, warningsOf } from '../support/backups.ts'
import { expectAccepted, expectRefused } from '../support/expect-accepted.ts'
import { loseHost } from '../support/lose-host.ts'
import { hideHosts, untilLeaderless } from '../support/lost-hosts.ts'
import { eventsOf, eventText, expectDone, notesOf, problemsOf, problemText, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore, loadClientTls } from '../support/store.ts'
import { unpackWithAge } from './age.ts'
import { earlierState } from './earlier-state.ts'

// The life of one cluster whose controllers come and go. They share nothing but the inventory and the passphrase.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const stateFile = '/var/lib/etcd-deploy/etcd.shared/test.age'
const variable = 'ETCD_STATE_PASSPHRASE'
const [first, second] = ['gulf-tidbit-overdue-snare-woven-clamp', 'ember-unsaid-pouch-rigor-falcon-dwindle']
const without = { env: { [variable]: undefined } }
const home = mkdtempSync(join(tmpdir(), 'etcd-deploy-state-'))
const copies = join(home, 'copies')
let ana: Site
let ben: Site
let app: Tls
let revoked: Tls

beforeAll(async () => {
  await labReset(hosts)
  const keys = {
    nodes: hosts,
    state: { passphrase: { env: variable } },
    tls: { clients: { app: { cn: 'app' } } },
    backup: { every: '6h', copyWith: ['cp', '{file}', '/srv/copies/'] },
  }
  ;[ana, ben] = await Promise.all([newSite(keys), newSite(keys)])
  for (const site of [ana, ben]) site.env[variable] = first
  await Promise.all(hosts.map((host) => hostOutput(host, 'mkdir -p /srv/copies')))
  mkdirSync(join(home, '.ssh'))
  copyFileSync(stateFiles.knownHosts, join(home, '.ssh/known_hosts'))
})

afterAll(() => {
  for (const site of [ana, ben]) site.remove()
  rmSync(home, { recursive: true })
})

test('up refuses a weak passphrase, stores the state, and then needs neither the passphrase nor a further command', async () => {
  expectCode(await ana.run('up', { env: { [variable]: 'Summer2026!' } }), 'passphrase-weak')
  expect(existsSync(join(ana.pki, 'test'))).toBe(false)
  await expectDone(ana.run('up'))
  await hostOutput('node1', 'etcdctl put kept yes')
  await expectSameState()
  const again = await ana.run('up', without)
  expect(again.code, eventText(again)).toBe(0)
  expect(summaryOf(again).commands).toEqual({ node1: 1, node2: 1, node3: 1 })
})

test('two controllers take turns, and the second one begins with only the inventory', async () => {
  expectCode(await ben.run('up', { env: { [variable]: second } }), 'passphrase-wrong')
  for (const name of ['one', 'spare']) await expectDone(issue(ben, name))
  await expectDone(issue(ana, 'other'))
  expect((await openSiteStore(ana)).leaf('spare', 'client')).toBeDefined()
  await expectDone(issue(ben, 'two'))
  const up = await ana.run('up')
  expect(up.code, eventText(up)).toBe(0)
  expect(notesOf(up)).toMatch(/^fetched the shared state \d+, stored by \S+ at \S+ \(certs issue\)$/m)
  await expectAccepted(hosts, await loadClientTls(ana, 'two'))
})

test('if they collide, the later one is refused, and nothing is lost', async () => {
  // The command takes the locks twice, and is stopped in between.
  const revoke = ['certs revoke', 'spare']
  expectCode(await ana.run(revoke, { killAt: 2, whileStopped: () => expectDone(issue(ben, 'three')) }), 'state-changed')
  const sites = [ana, ben]
  const runs = await Promise.all(sites.map((site, index) => issue(site, `both${index}`)))
  for (const [index, site] of sites.entries()) {
    expect([0, 3], runs[index]?.stderr).toContain(runs[index]?.code)
    if (runs[index]?.code !== 0) await expectDone(issue(site, `both${index}`))
  }
  await expectDone(ana.run(revoke))
  await expectDone(ana.run('state fetch'))
  expect((await openSiteStore(ana)).issued.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['three', 'both0', 'both1']),
  )
})

test('a controller shows the inventory that the other one has applied, and asks before it undoes that', async () => {
  const tls = { clients: { app: { cn: 'app' }, reports: { cn: 'reports' } } }
  ben.edit({ tls })
  await expectDone(ben.run('up'))
  const before = readFileSync(ana.file, 'utf8')
  const refused = await ana.run('up')
  expectCode(refused, 'inventory-outdated')
  expect(eventsOf(refused, 'note').map(({ diff }) => diff)).toContainEqual(expect.stringMatching(/^-.*"reports"/m))
  expectCode(await ana.run(['state passphrase', '--new', 'env:NEW'], { env: { NEW: second } }), 'inventory-outdated')
  expect(readFileSync(ana.file, 'utf8')).toBe(before)
  ana.edit({ tls })
  await expectDone(ana.run('up'))
})

test('a split network leads to a fork, whose resolution keeps the revocations of both sides', async () => {
  const clients = [await loadClientTls(ana, 'one'), await loadClientTls(ana, 'two')]
  for (const [site, name, away] of [
    [ana, 'one', ['node2', 'node3']],
    [ben, 'two', ['node1']],
  ] as const) {
    const run = await whileAway(away, () => site.run(['certs revoke', name]))
    expect(problemText(run), eventText(run)).toContain('the revocation list is not on')
  }
  const refused = await ana.run('up')
  expectCode(refused, 'state-fork')
  expect(problemText(refused)).toMatch(
    /local, on this controller, node1:\n(- state \d+.*\n)+\w{8}, on node2, node3:\n- state/,
  )
  await expectDone(ana.run(['state resolve', '--keep', 'local', '--yes']))
  await expectDone(ben.run('up'))
  for (const client of clients) await expectRefused(hosts, client)
})

test('neither an old nor a forged copy on a host replaces the state', async () => {
  await hostOutput('node1', `cp ${stateFile} /root/old.age`)
  await expectDone(issue(ana, 'four'))
  await hostOutput('node1', `cp /root/old.age ${stateFile}`)
  await hostOutput('node2', `printf x | dd of=${stateFile} bs=1 seek=400 conv=notrunc,fsync; echo >>${stateFile}`)
  const up = await ben.run('up')
  expect(up.code, eventText(up)).toBe(0)
  expect(warningsOf(up)).toContain('damaged or forged')
  expect((await openSiteStore(ben)).leaf('four', 'client')).toBeDefined()
  await expectSameState()
})

test('the state of an earlier cluster with this name runs no code, and replaces nothing', async () => {
  const marker = join(home, 'ran')
  const fetch = (host: NodeName) => ['state', 'fetch', `deploy@${labHost(host).address}`, '--ssh-key', stateFiles.key]
  const plant = async (nodes: NodeName[]): Promise<void> => {
    const code = `process.getBuiltinModule('fs').writeFileSync(${JSON.stringify(marker)}, '')`
    const sealed = await earlierState({ ...ana.inventory, nodes: addressesOf(nodes) }, code, first)
    await hostOutput('node1', `base64 -d >${stateFile}`, sealed.toString('base64'))
  }
  await plant(['node1'])
  expectCode(await runIn('fay', fetch('node1'), first), 'state-foreign')
  await plant(hosts)
  expectCode(await runIn('fay', [...fetch('node1'), '--yes'], first), 'state-foreign')
  expect(readdirSync(join(home, 'fay'))).toEqual([])
  await expectDone(runIn('fay', fetch('node2'), first))
  expect(existsSync(marker)).toBe(false)
  const up = await ana.run('up')
  expect([up.code, warningsOf(up)], eventText(up)).toEqual([0, expect.stringContaining('of another cluster')])
  await expectSameState()
})

test('one controller is deleted in the middle of a CA rotation, and the other finishes it', async () => {
  const rotate = ['rotate-certs', '--ca', '--no-pause', '--no-snapshot', '--yes']
  const killed = await ana.run(rotate, { killAfter: '"change-end".*"what":"restart' })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
  ana.remove()
  await expectDone(ben.run(rotate))
  expect(await openSiteStore(ben)).toMatchObject({ generation: 2, trusted: [2] })
  app = await loadClientTls(ben, 'app')
  await expectAccepted(hosts, app)
})

test('a new directory takes over with an address, a key and the passphrase, and changes the passphrase', async () => {
  const key = join(home, 'own-key')
  copyFileSync(stateFiles.key, key)
  const fetch = ['state', 'fetch', `deploy@${labHost('node1').address}`, '--ssh-key', key]
  expectCode(await whileAway(['node2', 'node3'], () => runIn('cem', fetch, first)), 'state-minority')
  expect(readdirSync(join(home, 'cem'))).toEqual([])
  await expectDone(runIn('cem', fetch, first))
  expect(readFileSync(join(home, 'cem/inventory.ts'), 'utf8')).toBe(
    readFileSync(ben.file, 'utf8').replace(stateFiles.key, key),
  )
  await expectDone(runIn('cem', ['plan', '--detailed-exitcode'], first))
  revoked = await loadClientTls(ben, 'reports')
  await expectDone(runIn('cem', ['certs', 'revoke', 'reports'], first))
  // The stored inventory is ben's, so the new state must have another one.
  appendFileSync(join(home, 'cem/inventory.ts'), '// read by cem\n')
  await expectDone(runIn('cem', ['state', 'passphrase', '--new', 'env:NEW'], first, { env: { NEW: second } }))
  const unpacked = mkdtempSync(join(home, 'age-'))
  await unpackWithAge(Buffer.from(await hostOutput('node1', `base64 ${stateFile}`), 'base64'), second, unpacked)
  expect(readFileSync(join(unpacked, 'inventory/inventory.ts'), 'utf8')).toContain('read by cem')
  expectCode(await ben.run('maintain'), 'passphrase-wrong')
  // A colleague may have issued it since.
  expectCode(await ben.run(['certs revoke', 'unknown']), 'passphrase-wrong')
  ben.env[variable] = second
  await expectDone(ben.run('up'))
})

test('age opens the off-site copy of the state, and no stored state has a key in plain text', async () => {
  await expectSaved('node2')
  mkdirSync(copies)
  const archive = Buffer.from(await hostOutput('node2', 'tar -C /srv/copies -cz . | base64'), 'base64')
  execFileSync('tar', ['-xz', '-C', copies], { input: archive })
  const name =
    readdirSync(copies)
      .filter((each) => each.endsWith('.state.age'))
      .toSorted()
      .at(-1) ?? 'no copy'
  const unpacked = mkdtempSync(join(home, 'age-'))
  await unpackWithAge(readFileSync(join(copies, name)), second, unpacked)
  const caKey = readFileSync(join(unpacked, 'pki/test/1/ca.key'), 'utf8')
  expect(caKey).toBe(readFileSync(join(ben.pki, 'test/1/ca.key'), 'utf8'))
  const search = `grep -rlF -e 'PRIVATE KEY' -e '${caKey.split('\n')[1]}' -e ${second} /var/lib/etcd-deploy/etcd.shared /srv/copies || :`
  for (const host of hosts) expect(await hostOutput(host, `${search}; stat -c '%U %a' ${stateFile}`)).toBe('root 600\n')
})

test('a removed member keeps no state, and recover needs no passphrase', async () => {
  await expectDone(ben.run(['member remove', 'node3', '--yes', '--no-snapshot']))
  expect(await hostOutput('node3', `ls ${stateFile} 2>/dev/null || :`)).toBe('')
  await loseHost('node2')
  await untilLeaderless('node1')
  const recovered = await ben.run(['recover', '--gone', 'node2', '--yes'], without)
  expect(recovered.code, eventText(recovered)).toBe(0)
  expect(warningsOf(recovered)).toContain('only the local pki/ is used')
  await expectDone(ben.run('up'))
  // The gone host is still recorded, which costs no further command.
  expect(summaryOf(await ben.run('up')).commands).toEqual({ node1: 1 })
  await expectDone(
    runIn('dana', ['state', 'fetch', `deploy@${labHost('node1').address}`, '--ssh-key', stateFiles.key], second),
  )
  await expectDone(runIn('dana', ['plan', '--detailed-exitcode'], second))
})

test('after the loss of all hosts and controllers, one command restores the cluster, and clients keep their certificates', async () => {
  ben.remove()
  for (const name of ['cem', 'dana']) rmSync(join(home, name), { recursive: true })
  const next: NodeName[] = ['node4', 'node5', 'node6']
  await labReset([...hosts, ...next])
  const addresses = next.map((host, index) => `${hosts[index]}=${labHost(host).address}`)
  const moved = ['--nodes', addresses.join(','), '--gone', hosts.join(',')]
  await expectDone(
    whileAway(hosts, () =>
      runIn('eva', ['state', 'restore', copies, ...moved, '--ssh-key', stateFiles.key, '--yes'], second),
    ),
  )
  await expectAccepted(next, app)
  await expectRefused(next, revoked)
  expect(await hostOutput('node4', 'etcdctl get kept --print-value-only')).toBe('yes\n')
  await expectSameState(next)
})

function addressesOf(nodes: readonly NodeName[]): Inventory['nodes'] {
  return Object.fromEntries(nodes.map((name) => [name, { address: labHost(name).address }]))
}

function issue(site: Site, name: string): Promise<Run> {
  return runLocal(site, ['certs', 'issue', name])
}

/** For commands without `--json`. */
function runLocal(site: Site, args: string[]): Promise<Run> {
  return runEtcdDeploy(args, { cwd: site.folder, env: site.env, timeoutMs: 150_000 })
}

/** Runs a command in a directory of its own, which is empty at first. */
function runIn(name: string, args: string[], passphrase: string, { env }: Partial<RunOptions> = {}): Promise<Run> {
  const cwd = join(home, name)
  mkdirSync(cwd, { recursive: true })
  const own = { HOME: home, XDG_STATE_HOME: join(home, 'logs'), SSH_AUTH_SOCK: undefined, [variable]: passphrase }
  return runEtcdDeploy([...args, '--json'], { cwd, env: { ...own, ...env }, timeoutMs: 150_000 })
}

/** The controller cannot reach these hosts meanwhile. Their members keep serving. */
async function whileAway(away: readonly NodeName[], run: () => Promise<Run>): Promise<Run> {
  const show = await hideHosts(away, '22')
  try {
    return await run()
  } finally {
    await show()
  }
}

function expectCode(run: Run, code: string): void {
  expect(problemsOf(run), eventText(run)).toMatchObject([{ code }])
}

async function expectSameState(on = hosts): Promise<void> {
  expect(new Set(await Promise.all(on.map((host) => hostOutput(host, `sha256sum ${stateFile}`)))).size).toBe(1)
}
