import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { AdoptJson } from '#features/adoption/report.ts'
import { worded } from '../../facts.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, stateFiles, type NodeName } from '../../lab/lab.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { clientsWith, expectAccepted, expectRefused } from '../support/expect-accepted.ts'
import { eventText, expectDone, expectProblem, problemText, problemsOf, stoppedMembers } from '../support/run-events.ts'
import { newSite, fetchTarball, type Site } from '../support/site.ts'
import { clientFile, openSiteStore, loadClientTls } from '../support/store.ts'

// The tests depend on each other: each controller takes the cluster from the one before.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 400_000 }
const convert = ['adopt', '--convert', '--yes']
const described = {
  nodes: hosts,
  settings: { 'heartbeat-interval': 150, 'election-timeout': 1500 },
  tls: { sans: ['etcd.example.org'], clients: { app: { cn: 'app' }, left: { cn: 'left' } } },
  backup: {
    every: '6h',
    journal: '1m',
    keep: { last: 3 },
    copyWith: ['install', '-D', '{file}', '/srv/copies/{name}'],
    secrets: { token: { env: 'COPY_TOKEN' } },
  },
  // The recorder compares the hashes of the members, which only the role root may read.
  auth: { roles: { all: { readWrite: [''] } }, users: { app: { roles: ['root'] }, left: { roles: ['all'] } } },
} satisfies Parameters<typeof newSite>[0]
const env = { COPY_TOKEN: 'secret of the copies' }
let first: Site
let old: Site
let blank: Site
let app: Tls
let left: Tls

beforeAll(async () => {
  await labReset(hosts)
  first = await newSite(described)
  await expectDone(first.run('up', { env }))
  old = await newSite({ ...described, from: first })
  blank = await newSite(described)
  ;[app, left] = [await loadClientTls(first, 'app'), await loadClientTls(first, 'left')]
  for (const command of ['rotate-certs', ['certs revoke', 'left'], ['auth rotate-key', '--yes']])
    await expectDone(first.run(command, { env }))
}, 400_000)

afterAll(() => {
  for (const site of [first, old, blank]) site.remove()
})

test('an old pki/ blocks no repair, and the refusal of a change names the way back', async () => {
  for (const command of ['stop', 'start', 'restart']) await expectDone(old.run([command, '--on', 'node3']))
  const up = await old.run('up', { env })
  expect(problemsOf(up)[0], eventText(up)).toMatchObject({ code: 'pki-outdated', exitCode: 3 })
  expect(problemText(up)).toContain('adopt --convert')
})

test('with an old pki/, the CA and the revocation stay, and no member restarts', long, async () => {
  const run = await whileWriting(() => old.run(convert))
  expect([run.code, stoppedMembers(run)], eventText(run)).toEqual([0, []])
  await expectRefused(hosts, left)
  await expectDone(old.run(['plan', '--detailed-exitcode'], { env }))
  await expectDone(old.run('rotate-certs'))
  await expectAccepted(hosts, app)
  await expectRefused(hosts, left)
})

test('the colleague with the other pki/ learns who has taken the cluster', async () => {
  const run = await first.run('rotate-certs')
  expect(run.code).toBe(3)
  expectProblem(run, { code: 'pki-outdated', ...worded(/taken the cluster back/) })
})

test('with only SSH, adopt writes the inventory again, and lists what it lacks', async () => {
  rmSync(blank.file)
  mkdirSync(join(blank.folder, '.ssh'))
  copyFileSync(stateFiles.knownHosts, join(blank.folder, '.ssh/known_hosts'))
  const login = ['--ssh-user', 'deploy', '--ssh-key', stateFiles.key, '--binaries', await fetchTarball(usualRelease)]
  blank.env['HOME'] = blank.folder
  const run = await runEtcdDeploy(['adopt', labHost('node2').address, ...login, '--json'], {
    cwd: blank.folder,
    timeoutMs: 150_000,
    env: { ...blank.env, SSH_AUTH_SOCK: undefined },
  })
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect((JSON.parse(run.stdout) as AdoptJson).gaps?.join('\n')).toMatch(/deliver[^]*secrets\/token/)
  expect(readFileSync(blank.file, 'utf8')).toContain('/srv/copies/{name}')
})

test('without pki/, a new CA needs consent, and a killed run resumes while the old client writes', long, async () => {
  // The lost controller has begun a rotation, so the members trust two CAs.
  await expectDone(old.run(['rotate-certs', '--ca', '--no-snapshot']))
  const unasked = await blank.run(convert)
  expect(problemsOf(unasked), eventText(unasked)).toMatchObject([{ code: 'access-changes', exitCode: 3 }])
  expect(existsSync(blank.pki)).toBe(false)

  const agreed = [...convert, '--allow-access-changes']
  const run = await whileWriting(async () => {
    const killed = await blank.run(agreed, { killAfter: '"change-end".*"what":"restart' })
    expect(killed.signal, eventText(killed)).toBe('SIGKILL')
    return blank.run(convert)
  })
  expect(run.code, eventText(run)).toBe(0)
  expect((await openSiteStore(blank)).trusted).toHaveLength(3)
  expect((await blank.run('status')).stdout).toContain('pki/ lacks the key of the CA')
  await expectAccepted(hosts, app)
  await expectRefused(hosts, left)
})

test('the written inventory changes nothing on the hosts, and backups and the journal continue', async () => {
  mkdirSync(join(blank.folder, 'secrets'))
  writeFileSync(join(blank.folder, 'secrets/token'), env.COPY_TOKEN, { mode: 0o600 })
  await expectDone(blank.run(['plan', '--detailed-exitcode']))
  await expectDone(blank.run('backup now'))
  expect(await hostOutput('node1', 'systemctl is-active etcd-backup.timer etcd-backup-journal.timer')).toBe(
    'active\nactive\n',
  )
})

test('the usual rotation ends the lost CAs', long, async () => {
  await expectDone(runEtcdDeploy(['certs', 'issue', 'app'], { cwd: blank.folder, env: blank.env, timeoutMs: 60_000 }))
  await expectAccepted(hosts, await loadClientTls(blank, 'app'))
  await expectDone(blank.run(['rotate-certs', '--ca', '--no-snapshot']))
  await expectDone(blank.run(['rotate-certs', '--ca', '--continue']))
  await expectAccepted(hosts, { ...app, ca: clientFile(blank, 'ca.crt') })
  await expectDone(blank.run(['rotate-certs', '--ca', '--continue']))
  await expectAccepted(hosts, await loadClientTls(blank, 'app'))
  await expectRefused(hosts, { ...app, ca: clientFile(blank, 'ca.crt') })
})

async function whileWriting(work: () => Promise<Run>): Promise<Run> {
  const recorder = await startRecorder(clientsWith(hosts, app))
  const run = await work().catch(async (error: unknown) => {
    await recorder.stop()
    throw error
  })
  expectUnharmed(await recorder.stop(), { longestGapMs: 3000 })
  return run
}
