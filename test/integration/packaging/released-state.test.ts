import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { buildReleasedProgram, hasReleasedCommits, releases } from '../../instruments/released-program.ts'
import { runEtcdDeploy, type Run, type RunOptions } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, stateFiles } from '../../lab/lab.ts'
import { companyCa, type CompanyCa } from '../../unit/pki/signer/company-ca.ts'
import { putByToken, fetchToken } from '../auth/clients.ts'
import { eventText, expectDone, expectWarning, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'

const host = 'node1'
const password = 'Pa55word-of-db'
const rotate = ['rotate-certs', '--ca', '--allow-downtime']
const long = { timeout: 300_000 }

// 1.0.0 is the first release with shared state, a journal, users and a signer. The tests depend on each other.
describe.runIf(await hasReleasedCommits())('a cluster of 1.0.0 with all that it can store', () => {
  const home = mkdtempSync(join(tmpdir(), 'etcd-deploy-released-state-'))
  const copies = join(home, 'copies')
  const env = {
    HOME: home,
    XDG_STATE_HOME: join(home, 'logs'),
    SSH_AUTH_SOCK: undefined,
    ETCD_STATE_PASSPHRASE: 'gulf-tidbit-overdue-snare-woven-clamp',
    DB_PASSWORD: password,
  }
  const roots: string[] = []
  const issuers: string[] = []
  let program: string
  let site: Site
  let db: Tls

  beforeAll(async () => {
    ;[program] = await Promise.all([buildReleasedProgram(releases['1.0.0']), labReset([host])])
    site = await newSite({
      nodes: [host],
      state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
      backup: { every: '6h', journal: '1m', copyWith: ['cp', '{file}', '/mnt/{name}'] },
      auth: {
        roles: { db: { readWrite: ['/db/'] } },
        users: { db: { roles: ['db'], password: { env: 'DB_PASSWORD' } } },
      },
    })
    mkdirSync(join(home, '.ssh'))
    copyFileSync(stateFiles.knownHosts, join(home, '.ssh/known_hosts'))
  }, 180_000)

  afterAll(() => {
    site.remove()
    rmSync(home, { recursive: true })
  })

  test('1.0.0 forms it, pauses the move to another signer, and copies a backup with its journal', long, async () => {
    const released = (...args: string[]): Promise<Run> => runIn(site.folder, args, { program })
    useSigner(companyCa('First'))
    await expectDone(released('up'))
    await hostOutput(host, 'systemctl stop etcd-backup.timer etcd-backup-journal.timer; etcdctl put kept backup')
    useSigner(companyCa('Second'))
    const paused = await released(...rotate)
    expect(
      paused.events.map(({ type }) => type),
      eventText(paused),
    ).toContain('pause')
    await expectDone(released('backup', 'now'))
    const put = 'etcdctl put kept journal --lease=$(etcdctl lease grant 86400 | cut -d " " -f 2)'
    await hostOutput(host, `${put} && systemctl start etcd-backup-journal`)
    db = await loadClientTls(site, 'db')
    mkdirSync(copies)
    const archive = Buffer.from(await hostOutput(host, 'tar -C /mnt -cz . | base64'), 'base64')
    execFileSync('tar', ['-xz', '-C', copies], { input: archive })
  })

  test('its controller reads the operation, the users, the backup and the journal', long, async () => {
    expect(await statusIn(site.folder)).toMatchObject({
      operation: { name: 'rotate-certs --ca' },
      auth: { enabled: true, users: 2, differences: [] },
      journal: { revision: 3, gap: null },
    })
    await expectDone(runIn(site.folder, ['snapshot', 'test', '--revision', '3']))
  })

  test('a second controller takes over, and finishes the operation', long, async () => {
    const second = folderOf('second')
    await expectDone(runIn(second, ['state', 'fetch', `deploy@${labHost(host).address}`, '--ssh-key', stateFiles.key]))
    await finishRotation(second)
    await expectDone(runIn(second, ['up', '--allow-downtime']))
    const up = await runIn(site.folder, ['up'])
    expect([up.code, summaryOf(up).changed], eventText(up)).toEqual([0, []])
    await expectLogin(await loadClientTls(site, 'db'))
    // The hosts have the file that this controller knows, so it needs no passphrase to change nothing.
    for (const command of [['plan', '--detailed-exitcode'], ['up'], ['upgrade'], ['adopt', '--convert']])
      await expectDone(runIn(site.folder, command, { env: { ...env, ETCD_STATE_PASSPHRASE: undefined } }))
  })

  test('its off-site copies bring back the data and the users, and the rotation can be finished', long, async () => {
    await labReset([host])
    const third = folderOf('third')
    const restored = await runIn(third, ['state', 'restore', copies, '--ssh-key', stateFiles.key, '--yes'])
    // A restore does not wait for the signer, so the new host has the keys of the former one until the rotation ends.
    expect(restored.code, eventText(restored)).toBe(4)
    expectWarning(restored, { code: 'keys-not-revoked' })
    expect(await hostOutput(host, 'etcdctl get kept --print-value-only')).toBe('journal\n')
    await expectLogin(db)
    // The copies have both CAs, but no record of the operation.
    expect((await statusIn(third)).warnings).toContainEqual(expect.objectContaining({ code: 'rotation-unrecorded' }))
    await expectDone(runIn(third, rotate))
    await finishRotation(third)
  })

  function useSigner(ca: CompanyCa): void {
    roots.push(readFileSync(ca.root, 'utf8'))
    issuers.push(readFileSync(ca.issuing, 'utf8').trim())
    const signer = { ca: ca.issuing, signWith: ca.signWith() }
    site.edit({ tls: { signer, clients: { db: { cn: false } } } })
  }

  function folderOf(name: string): string {
    mkdirSync(join(home, name), { recursive: true })
    return join(home, name)
  }

  function runIn(cwd: string, args: string[], options: Partial<RunOptions> = {}): Promise<Run> {
    return runEtcdDeploy([...args, '--json'], { cwd, env, timeoutMs: 150_000, ...options })
  }

  async function statusIn(folder: string): Promise<ClusterStatus> {
    return JSON.parse((await runIn(folder, ['status'])).stdout) as ClusterStatus
  }

  async function finishRotation(folder: string): Promise<void> {
    await expectDone(runIn(folder, [...rotate, '--continue', '--no-pause']))
    expect(await statusIn(folder)).toMatchObject({ operation: null })
    const trusted = await hostOutput(host, 'cat /etc/etcd/tls/*.crt')
    expect(issuers.map((issuer) => trusted.includes(issuer))).toEqual([false, true])
  }

  async function expectLogin(client: Tls): Promise<void> {
    const tls = { ...client, ca: roots.join('') }
    expect(await putByToken(host, tls, await fetchToken(host, tls, 'db', password), '/db/x')).toBe('ok')
  }
})
