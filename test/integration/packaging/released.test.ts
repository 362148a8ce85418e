import { copyFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import {
  buildReleasedProgram,
  hasReleasedCommits,
  releasedCommits,
  type ReleasedProgram,
} from '../../instruments/released-program.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { ageCertificates } from '../maintain/age-certificates.ts'
import { clientsOf, expectHealthy } from '../support/cluster.ts'
import { exportClient } from '../support/export-client.ts'
import { eventsOf, expectDone, eventText, stoppedMembers } from '../support/run-events.ts'
import { differing, servedSerials } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'
import { storeOf } from '../support/store.ts'
import { cases } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const commits = cases(releasedCommits.toSpliced(1, releasedCommits.length - 2), releasedCommits.slice(1, -1))

// Each release creates files, operations, snapshots and output, and the current program must accept them. The tests depend on each other.
// test/programs/released compares the exports and the command lines.
describe.runIf(await hasReleasedCommits()).each(commits)('release %s', (commit) => {
  const hasBackups = commit !== '44f7c1b'
  let old: ReleasedProgram
  let site: Site
  let snapshot: string
  /** Maps each command to the keys that the release printed. */
  const printed = new Map<string, Set<string>>()

  beforeAll(async () => {
    await labReset(hosts)
    old = await buildReleasedProgram(commit)
    site = await newSite({
      nodes: hosts,
      tls: { clients: { app: { cn: 'app' } } },
      ...(hasBackups && { backup: { every: '6h' } }),
    })
    snapshot = join(site.folder, 'backup.db')
  }, 120_000)

  afterAll(() => {
    old.remove()
    site.remove()
  })

  function released(command: string | string[]): Promise<Run> {
    return site.run(command, { program: old.program })
  }

  const answers = [
    'status',
    'plan',
    'endpoints',
    'certs list',
    'inventory',
    'snapshot status',
    ...(hasBackups ? ['backup list', 'member list', 'space'] : []),
  ]

  async function answersOf(program?: string): Promise<Map<string, Set<string>>> {
    const found = new Map<string, Set<string>>()
    for (const command of answers) {
      // This command needs no inventory.
      const args = command === 'snapshot status' ? [snapshot] : ['-i', site.file]
      const ran = await runEtcdDeploy([...command.split(' '), ...args, '--json'], {
        timeoutMs: 60_000,
        env: site.env,
        ...(program === undefined ? {} : { program }),
      })
      expect(ran.code, `${command}: ${eventText(ran)}`).toBe(0)
      found.set(command, keysPrinted(ran))
    }
    return found
  }

  test(
    'up restarts each member of a cluster of the release once, and no client notices',
    { timeout: 180_000 },
    async () => {
      const up = await released('up')
      expect(up.code, eventText(up)).toBe(0)
      printed.set('up', keysPrinted(up))
      await hostOutput('node1', 'etcdctl put kept before')
      await expectDone(released(['snapshot save', snapshot]))
      if (hasBackups) await expectDone(released('backup now'))
      await hostOutput('node1', 'etcdctl put kept after')
      for (const [command, keys] of await answersOf(old.program)) printed.set(command, keys)

      const recorder = await startRecorder(await clientsOf(site))
      const again = await site.run('up')
      expect(again.code, eventText(again)).toBe(0)
      const report = await recorder.stop()
      expect(await hostOutput('node1', 'ls /var/backups/etcd/*/'), 'the first backup').toContain('-node1.db')
      expectUnharmed(report)
      expect(stoppedMembers(again).toSorted()).toEqual(hosts)
    },
  )

  test('that up has made the certificates long, and status waits until the client has its own', async () => {
    const { certificate } = (await storeOf(site)).leaf('node1', 'server') ?? expect.fail()
    expect(certificate.notAfter.getTime()).toBeGreaterThan(Date.now() + 9 * 365 * 86_400_000)
    const status: unknown = JSON.parse((await site.run('status')).stdout)
    expect(status).toMatchObject({ exitCode: 4, clientCertificates: [{ client: 'app', due: true }] })
    await exportClient(site, 'app')
  })

  test('the job in the manual for CI has its exit codes', async () => {
    const codesOf = async (...commands: string[][]): Promise<(number | null)[]> => {
      const codes = []
      for (const command of commands) codes.push((await site.run(command)).code)
      return codes
    }
    const plan = ['plan', '--detailed-exitcode']
    await hostOutput('node2', 'rm /usr/local/bin/etcdctl')
    expect(await codesOf(plan, ['up', '--yes'], plan, ['status'])).toEqual([4, 0, 0, 0])
  })

  test('every key of --json still exists', async () => {
    const now = await answersOf()
    for (const command of answers) {
      const missing = [...(printed.get(command) ?? [])].filter((key) => !now.get(command)?.has(key))
      expect(missing, `${command} --json`).toEqual([])
    }
  })

  test('a CA rotation that the release paused is maintained and completed', { timeout: 180_000 }, async () => {
    // The release asks before it replaces the files that the present program has written.
    const begun = await released(['rotate-certs', '--ca', '--yes'])
    expect(begun.code, eventText(begun)).toBe(0)
    expect(begun.events.some(({ type }) => type === 'pause')).toBe(true)

    const paused = await site.run('status')
    expect(JSON.parse(paused.stdout), eventText(paused)).toMatchObject({
      operation: { name: 'rotate-certs --ca' },
    })
    // A release records no inventory, so the certificates themselves must show what was applied.
    rmSync(join(site.pki, 'test', 'applied.json'))
    const { tls = {} } = site.inventory
    site.edit({ tls: { ...tls, sans: ['not-applied.example'] } })
    await ageCertificates(site)
    const before = await servedSerials(hosts)
    const maintained = await site.run('maintain')
    expect(maintained.code, eventText(maintained)).toBe(4)
    expect(differing(before, await servedSerials(hosts))).toHaveLength(2 * hosts.length)
    expect((await storeOf(site)).leaf('node1', 'server')?.certificate.dnsNames).not.toContain('not-applied.example')
    site.edit({ tls })

    // As the manual of each release shows it: two more commands, each in a job of CI that lacks the operation record.
    for (const pauses of [1, 0]) {
      rmSync(join(site.folder, '.etcd-deploy'), { recursive: true, force: true })
      const run = await site.run(['rotate-certs', '--ca', '--continue'])
      expect([run.code, eventsOf(run, 'pause').length], eventText(run)).toEqual([0, pauses])
    }
    await expectHealthy('node1')
    expect(JSON.parse((await site.run('status')).stdout)).toMatchObject({ operation: null })
  })

  test('a playbook written for the release runs', async () => {
    const playbook = join(site.folder, 'chrony.ts')
    copyFileSync(join(old.folder, 'docs/examples/chrony.ts'), playbook)
    const run = await runEtcdDeploy(['run', playbook, site.file, '--dry-run', '--json'], {
      timeoutMs: 60_000,
      env: site.env,
    })
    expect(run.code, eventText(run)).toBe(0)
    expect(run.stdout).toContain('chrony is not installed')
  })

  test('the snapshots of the release pass their test', async () => {
    for (const source of [snapshot, ...(hasBackups ? ['--latest'] : [])])
      await expectDone(site.run(['snapshot test', source]))
  })

  test('a snapshot of the release is restored', { timeout: 180_000 }, async () => {
    await expectDone(site.run(['down', '--yes']))
    await expectDone(site.run(['snapshot restore', snapshot]))
    expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('before\n')
  })
})

/** Returns the path of each value. All elements of a list share one path, and so do all hosts. */
function keysIn(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((each) => keysIn(each, `${path}[]`))
  if (typeof value !== 'object' || value === null) return [path]
  return Object.entries(value).flatMap(([key, inner]) => {
    const here = `${path}.${(hosts as string[]).includes(key) ? 'NODE' : key}`
    return [here, ...keysIn(inner, here)]
  })
}

/** Each type of event has its own keys. */
function keysPrinted({ stdout }: Run): Set<string> {
  const lines = stdout.trim().startsWith('{\n') ? [stdout] : stdout.trim().split('\n')
  return new Set(
    lines.flatMap((line) => {
      const value = JSON.parse(line) as { type?: unknown }
      return keysIn(value, typeof value.type === 'string' ? value.type : '')
    }),
  )
}
