import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { etcdApi } from '../../instruments/etcd-api.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { expectDone, notesOf, summaryOf } from '../support/run-events.ts'
import { unmanagedSite, type UnmanagedSite } from './found-site.ts'

export interface Journey {
  /** A name in test/found/kinds.ts. */
  kind: string
  /** For `adopt ADDRESS`. */
  flags?: readonly string[]
  /** A member is also returned to its previous tool, and converted again. */
  isReverted?: boolean
  /** Without the key of the CA, the members trust a second one. */
  changesAccess?: boolean
  /** The snapshot before the conversion stays on a host. */
  usesBackup?: boolean
  /** The tool's certificates expire within a year, so `status` asks for new ones. */
  isShortLived?: boolean
  /** The exit code of `member list` before the conversion. */
  listCode?: number
  /** Defines further tests for the converted cluster. */
  later?: (site: () => UnmanagedSite, hosts: Hosts) => void
}

export type Hosts = readonly [NodeName, ...NodeName[]]

/** Tests that a cluster of this kind is adopted with the same members, data and clients. */
export function testJourney(journey: Journey, hosts: Hosts): void {
  const {
    kind,
    flags = [],
    isReverted = false,
    changesAccess = false,
    usesBackup = false,
    isShortLived = false,
    listCode = 0,
    later,
  } = journey
  const keepsQuorum = hosts.length >= 3
  const yes = ['--yes', ...(keepsQuorum ? [] : ['--allow-downtime'])]
  const convert = [...yes, ...(changesAccess ? ['--allow-access-changes'] : [])]
  const observed = keepsQuorum ? whileClientsWrite : betweenWriteAndRead
  const expectSettled = changesAccess ? expectOnlyKeyMissing : (site: UnmanagedSite) => expectDone(site.run('status'))

  describe(kind, { concurrent: false, timeout: 400_000 }, () => {
    let site: UnmanagedSite
    let members: Member[]

    beforeAll(async () => {
      site = await unmanagedSite(kind, hosts)
    })

    afterAll(() => site.remove())

    test('adopt writes an inventory with which status works at once, and changes nothing on the hosts', async () => {
      const before = await readHostFiles(hosts)
      const { run, answer } = await site.look(...flags)
      expect(run.code, run.stdout + run.stderr).toBe(0)
      expect(answer?.members).toHaveLength(hosts.length)
      expect(answer?.obstacles).toEqual([])
      expect(
        answer?.differences.some(({ access }) => access),
        run.stdout,
      ).toBe(changesAccess)
      await expectDone(site.run('status'))
      members = await readMembers(site, listCode)
      expect(await readHostFiles(hosts)).toEqual(before)
    })

    test('adopt --convert changes one member after the other', async () => {
      const run = await observed(site, () =>
        site.run('adopt --convert', ...convert, ...(usesBackup ? ['--use-backup'] : [])),
      )
      if (usesBackup) expect(notesOf(run)).toMatch(/snapshot saved on \S+: \/var\/backups\//)
      const ids = idsOf(members)
      members = await readMembers(site)
      expect(idsOf(members)).toEqual(ids)
      await expectDone(site.run('plan --detailed-exitcode'))
      if (isShortLived) {
        const status = await site.run('status')
        expect([status.code, status.stdout]).toEqual([4, expect.stringContaining('certificates-too-short')])
        await expectDone(site.run('rotate-certs'))
      }
      await expectSettled(site)
    })

    if (isReverted)
      test('adopt --revert returns a member, and adopt --convert converts it again', async () => {
        const name = members[0]?.name ?? ''
        // `rotate-certs` has revoked the certificates that it replaced, and the previous set-up does not know that.
        if (isShortLived) {
          const { code, stdout } = await site.run('adopt --revert', name, ...yes)
          expect([code, stdout]).toEqual([3, expect.stringContaining('would admit certificates that were revoked')])
        }
        const consent = isShortLived ? ['--allow-access-changes'] : []
        const again = await observed(site, async () => {
          await expectDone(site.run('adopt --revert', name, ...yes, ...consent))
          await expectSettled(site)
          return site.run('adopt --convert', ...convert, ...consent)
        })
        expect(summaryOf(again).restarted).toEqual([name])
        expect(idsOf(await readMembers(site))).toEqual(idsOf(members))
      })

    later?.(() => site, hosts)
  })
}

/** Without the key of the CA, `status` asks for a new CA. Nothing else may need a person. */
async function expectOnlyKeyMissing(site: UnmanagedSite): Promise<void> {
  const { stdout } = await site.run('status')
  const { warnings, ...rest } = JSON.parse(stdout) as ClusterStatus
  expect(
    warnings.filter(({ severity }) => severity !== 'note'),
    stdout,
  ).toMatchObject([{ message: expect.stringContaining('pki/ lacks the key of the CA') }])
  expect(rest, stdout).toMatchObject({
    exitCode: 4,
    drift: { changes: [], refused: [] },
    operation: null,
    certificatesDue: [],
  })
}

async function whileClientsWrite(site: UnmanagedSite, work: () => Promise<Run>): Promise<Run> {
  const recorder = await startRecorder({ ...site.clients, writers: 2 })
  try {
    const run = await work()
    expect(run.code, run.stdout + run.stderr).toBe(0)
    expectUnharmed(await recorder.stop())
    return run
  } finally {
    recorder.abandon()
  }
}

/** For clusters that are down while a member restarts: the same client must find its data at each member afterwards. */
async function betweenWriteAndRead({ clients }: UnmanagedSite, work: () => Promise<Run>): Promise<Run> {
  const value = new Date().toISOString()
  const writer = etcdApi(clients.endpoints[0]?.url ?? '', clients.tls)
  await writer.put('kept', value, 20_000).finally(() => writer.close())
  const run = await work()
  expect(run.code, run.stdout + run.stderr).toBe(0)
  for (const { url } of clients.endpoints) {
    const reader = etcdApi(url, clients.tls)
    const { kvs } = await reader.range('kept', {}, 20_000).finally(() => reader.close())
    expect(kvs, url).toMatchObject([{ value }])
  }
  return run
}

interface Member {
  name: string
  id: string
}

function idsOf(members: readonly Member[]): string[] {
  return members.map(({ id }) => id).toSorted()
}

async function readMembers(site: UnmanagedSite, exitCode = 0): Promise<Member[]> {
  const { code, stdout, stderr } = await site.run('member list')
  expect(code, stdout + stderr).toBe(exitCode)
  return (JSON.parse(stdout) as { members: Member[] }).members
}
/** Lists all files but those that change by themselves, and the processes of etcd. */
async function readHostFiles(hosts: readonly NodeName[]): Promise<string[]> {
  return Promise.all(
    hosts.map((host) =>
      hostOutput(
        host,
        `find / -xdev \\( -path /var/log -o -path /proc -o -path /sys -o -name member -o -name '*.wal' -o -name .cache \\) -prune -o \\
           -type f -printf '%p %M %u:%g %T@\\n' | sort
         pgrep -ax etcd`,
      ),
    ),
  )
}
