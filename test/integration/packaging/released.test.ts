import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { buildReleasedProgram, hasReleasedCommits, lastRelease, releases } from '../../instruments/released-program.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { ageCertificates } from '../maintain/age-certificates.ts'
import { loadClients, expectHealthy } from '../support/cluster.ts'
import { exportClient } from '../support/export-client.ts'
import { eventsOf, expectDone, eventText, stoppedMembers } from '../support/run-events.ts'
import { differing, servedSerials } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import { cases } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const all = Object.keys(releases) as (keyof typeof releases)[]
const versions = cases(all.toSpliced(1, all.length - 2), all.slice(1, -1))

// `up` updates the hosts of each release. test/unit/migrations opens what they have stored. The tests depend on each other.
describe.runIf(await hasReleasedCommits()).each(versions)('a cluster of %s', (version) => {
  const hasBackups = version !== '0.1.0'
  const isLast = releases[version] === lastRelease
  let program: string
  let site: Site
  let snapshot: string
  /** Maps each command to the keys that the release printed. */
  let printed: Map<string, Set<string>>

  beforeAll(async () => {
    await labReset(hosts)
    program = await buildReleasedProgram(releases[version])
    site = await newSite({
      nodes: hosts,
      tls: { clients: { app: { cn: 'app' } } },
      ...(hasBackups && { backup: { every: '6h' } }),
    })
    snapshot = join(site.folder, 'backup.db')
  })

  afterAll(() => site.remove())

  function released(command: string | string[]): Promise<Run> {
    return site.run(command, { program })
  }

  const answers = [
    'status',
    'plan',
    'endpoints',
    'certs list',
    'inventory',
    'snapshot status',
    'backup list',
    'member list',
    'space',
  ]

  async function answersOf(options: { program?: string } = {}): Promise<Map<string, Set<string>>> {
    const found = new Map<string, Set<string>>()
    for (const command of answers) {
      // This command needs no inventory.
      const args = command === 'snapshot status' ? [snapshot] : ['-i', site.file]
      const ran = await runEtcdDeploy([...command.split(' '), ...args, '--json'], {
        timeoutMs: 60_000,
        env: site.env,
        ...options,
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
      await hostOutput('node1', 'etcdctl put kept before')
      await expectDone(released(['snapshot save', snapshot]))
      if (hasBackups) await expectDone(released('backup now'))
      if (isLast) printed = await answersOf({ program })

      const recorder = await startRecorder(await loadClients(site))
      const again = await site.run('up')
      expect(again.code, eventText(again)).toBe(0)
      const report = await recorder.stop()
      expect(await hostOutput('node1', 'ls /var/backups/etcd/*/'), 'the first backup').toContain('-node1.db')
      expectUnharmed(report)
      expect(stoppedMembers(again).toSorted()).toEqual(hosts)
    },
  )

  test('that up has made the certificates long, and status waits until the client has its own', async () => {
    const { certificate } = (await openSiteStore(site)).leaf('node1', 'server') ?? expect.fail()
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

  if (isLast)
    test('every key of --json still exists', async () => {
      const now = await answersOf()
      for (const command of answers) {
        const missing = [...(printed.get(command) ?? [])].filter((key) => !now.get(command)?.has(key))
        expect(missing, `${command} --json`).toEqual([])
      }
    })

  if (hasBackups)
    test('the backup of the release passes its test', async () => {
      await expectDone(site.run(['snapshot test', '--latest']))
    })
})

test.runIf(await hasReleasedCommits()).for(versions)(
  'a CA rotation that %s has paused is maintained and completed',
  { timeout: 400_000 },
  async (version) => {
    const [program] = await Promise.all([buildReleasedProgram(releases[version]), labReset(hosts)])
    const site = await newSite({ nodes: hosts })
    onTestFinished(() => site.remove())
    await expectDone(site.run('up', { program }))
    const begun = await site.run(['rotate-certs', '--ca', '--yes'], { program })
    expect(begun.code, eventText(begun)).toBe(0)
    expect(begun.events.some(({ type }) => type === 'pause')).toBe(true)

    const paused = await site.run('status')
    expect(JSON.parse(paused.stdout), eventText(paused)).toMatchObject({
      operation: { name: 'rotate-certs --ca' },
    })
    // The first releases record no inventory, so the certificates themselves must show what was applied.
    rmSync(join(site.pki, 'test', 'applied.json'), { force: true })
    const { tls = {} } = site.inventory
    site.edit({ tls: { ...tls, sans: ['not-applied.example'] } })
    await ageCertificates(site)
    const before = await servedSerials(hosts)
    const maintained = await site.run('maintain')
    expect(maintained.code, eventText(maintained)).toBe(4)
    expect(differing(before, await servedSerials(hosts))).toHaveLength(2 * hosts.length)
    expect((await openSiteStore(site)).leaf('node1', 'server')?.certificate.dnsNames).not.toContain(
      'not-applied.example',
    )
    site.edit({ tls })

    // As the manual of each release shows it: two more commands, each in a job of CI that lacks the operation record.
    for (const pauses of [1, 0]) {
      rmSync(join(site.folder, '.etcd-deploy'), { recursive: true, force: true })
      const run = await site.run(['rotate-certs', '--ca', '--continue'])
      expect([run.code, eventsOf(run, 'pause').length], eventText(run)).toEqual([0, pauses])
    }
    await expectHealthy('node1')
    expect(JSON.parse((await site.run('status')).stdout)).toMatchObject({ operation: null })
  },
)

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
