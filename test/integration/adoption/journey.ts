import { afterAll, beforeAll, expect, test } from 'vitest'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { foundSite, type FoundSite } from './found-site.ts'
import { expectDone, summaryOf } from '../support/run-events.ts'

/**
 * Tests that a cluster of this kind can be adopted and given back while clients write, with the same members and data. Returns how to reach
 * the site, for further tests in the same file.
 */
export function testAdoption(kind: string, hosts: readonly NodeName[], ...flags: string[]): () => FoundSite {
  let site: FoundSite
  let ids: string[]
  const yes = ['--yes', ...(hosts.length === 1 ? ['--allow-downtime'] : [])]
  // Without the key of the CA, the members trust a second one.
  const changesAccess = ['guide-lost-ca-key', 'usr-local-etcd', 'k3s'].includes(kind)
  const convert = [...yes, ...(changesAccess ? ['--allow-access-changes'] : [])]

  beforeAll(async () => {
    site = await foundSite(kind, hosts)
  }, 300_000)

  afterAll(() => site.remove())

  test('adopt writes an inventory with which status works at once, and changes nothing on the hosts', async () => {
    const before = await filesOf(hosts)
    const { run, answer } = await site.look(...flags)
    expect(run.code, run.stdout + run.stderr).toBe(0)
    expect(answer?.members).toHaveLength(hosts.length)
    expect(answer?.obstacles).toEqual([])
    expect(
      answer?.differences.some(({ access }) => access),
      run.stdout,
    ).toBe(changesAccess)
    await expectDone(site.run('status'))
    // The peer URL of this single member differs from the inventory until the conversion gives it TLS.
    ids = await memberIds(site, kind === 'k3s' ? 4 : 0)
    expect(await filesOf(hosts)).toEqual(before)
  })

  test('adopt --convert changes one member after the other', { timeout: 400_000 }, async () => {
    await whileClientsWrite(site, () => site.run('adopt --convert', ...convert))
    expect(await memberIds(site)).toEqual(ids)
    await expectDone(site.run('status'))
    await expectDone(site.run('plan --detailed-exitcode'))
  })

  test('adopt --revert returns a member, and adopt --convert converts it again', { timeout: 400_000 }, async () => {
    const name = (await membersOf(site))[0]?.name ?? ''
    await whileClientsWrite(site, () => site.run('adopt --revert', name, ...yes))
    await expectDone(site.run('status'))
    const again = await whileClientsWrite(site, () => site.run('adopt --convert', ...convert))
    expect(summaryOf(again).restarted).toEqual([name])
    expect(await memberIds(site)).toEqual(ids)
  })

  return () => site
}

async function whileClientsWrite(site: FoundSite, work: () => Promise<Run>): Promise<Run> {
  const recorder = await startRecorder(site.clients)
  try {
    const run = await work()
    expect(run.code, run.stdout + run.stderr).toBe(0)
    expectUnharmed(await recorder.stop())
    return run
  } finally {
    recorder.abandon()
  }
}

async function memberIds(site: FoundSite, exitCode = 0): Promise<string[]> {
  return (await membersOf(site, exitCode)).map(({ id }) => id).toSorted()
}

async function membersOf(site: FoundSite, exitCode = 0): Promise<{ name: string; id: string }[]> {
  const { code, stdout, stderr } = await site.run('member list')
  expect(code, stdout + stderr).toBe(exitCode)
  return (JSON.parse(stdout) as { members: { name: string; id: string }[] }).members
}

/** Lists all files but those that change by themselves, and the processes of etcd. */
async function filesOf(hosts: readonly NodeName[]): Promise<string[]> {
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
