import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { bundleOf } from '#pki/certificate.ts'
import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { loadClients, expectHealthy } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, expectDone, problemsOf } from '../support/run-events.ts'
import { installShortLived } from '../support/short-lived.ts'
import type { Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const at = (name: NodeName) => ({ address: labHost(name).address })
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts, {
    tls: { clients: { app: { cn: 'app', deliver: { to: ['node3'], directory: '/etc/app' } } } },
  })
  await hostOutput('node1', 'etcdctl put kept yes')
})

afterAll(async () => {
  site.remove()
  await labReset(hosts)
})

test('rotate-certs --ca delivers although a handshake gets no answer', async () => {
  await withoutHandshake('DROP', async () => {
    const run = await site.run(['rotate-certs', '--ca', '--no-pause', '--no-snapshot'])
    expect(run.code, eventText(run)).toBe(0)
    expect(eventsOf(run, 'warning').map(({ message }) => message)).toContain(
      'could not check whether node2 accept its peer certificate: no answer within 5 s',
    )
  })
  await expectDelivered()
})

test('rotate-certs delivers although a handshake fails, and leaves the revocation to the next up', async () => {
  await withoutHandshake('REJECT --reject-with tcp-reset', async () => {
    const run = await site.run('rotate-certs')
    expect(problemsOf(run), eventText(run)).toMatchObject([{ message: 'the TLS handshake with node2 failed' }])
  })
  await expectDelivered()

  const unrevoked = async () => (await status()).warnings.filter(({ code }) => code === 'keys-not-revoked')
  expect(await unrevoked()).toMatchObject([{ severity: 'attention' }])
  await expectDone(site.run('up'))
  expect(await unrevoked()).toEqual([])
})

test('the advice for a changed paths.data moves the data while every write succeeds', async () => {
  await hostOutput('node2', 'mkdir /srv/disk && mount -t tmpfs -o size=800m,nr_inodes=500,mode=755 disk /srv/disk')
  site.edit({ nodes: { ...site.inventory.nodes, node2: { ...at('node2'), paths: { data: '/srv/disk/etcd' } } } })
  const advice = adviceOf(await site.run('up'), 'data-path-changed')
  expect(advice.map(([command]) => command)).toEqual(['stop', 'exec', 'up'])
  const recorder = await startRecorder(await loadClients(site))
  try {
    for (const args of advice) await expectDone(follow(args))
    expectUnharmed(await recorder.stop())
  } finally {
    recorder.abandon()
  }
  await expectHealthyInMemory()
})

test('status warns of a data disk without inodes, and the advised command shows it', async () => {
  await hostOutput('node2', 'mkdir /srv/disk/small; cd /srv/disk/small; seq 500 | xargs touch 2>/dev/null || :')
  const { warnings } = await status()
  const warning = warnings.find(({ code }) => code === 'disk-full')
  expect(warning).toMatchObject({ host: 'node2', message: expect.stringMatching(/^0 inodes are free/) })
  const [args = []] = suggestionsOf(`${JSON.stringify(warning)}\n`)
  expect((await follow(args)).stdout).toContain('100%')
  await hostOutput('node2', 'rm -r /srv/disk/small')
})

test('certificates that expire in a stopped cluster: start refuses at once, and the advice of status starts it', async () => {
  const expiryMs = await installShortLived(site, 25)
  await expectDone(site.run(['stop', '--yes']))
  await sleep(expiryMs - Date.now() + 1000)
  const refused = await site.run('start')
  expect([refused.code, eventsOf(refused, 'change-begin')], eventText(refused)).toEqual([3, []])
  const advice = adviceOf(refused, 'certificate-expired')
  expect((await status()).members.map(({ suggestions }) => suggestions)).toEqual(hosts.map(() => advice))
  for (const args of advice) await expectDone(follow(args))
  await expectHealthy('node1')
})

test('the advice for a renamed node rebuilds its member under the new name', async () => {
  const { node3: _, ...others } = site.inventory.nodes
  site.edit({ nodes: { ...others, third: at('node3') }, tls: {} })
  const advice = adviceOf(await site.run('up'), 'refused')
  expect(advice.map((args) => args.slice(0, 2).join(' '))).toEqual(['member replace'])
  for (const args of advice) await expectDone(follow([...args, '--yes', '--no-snapshot']))
  expect(await hostOutput('node1', 'etcdctl member list')).toContain('third')
  await expectHealthyInMemory()
})

test(
  'status says that no member could start without its log, no command stops one, and the advice repairs them',
  { timeout: 400_000 },
  async () => {
    const deleteLog = 'find /var/lib/etcd/member /srv/disk -name "*.wal" -delete 2>/dev/null || :'
    await Promise.all(hosts.map((host) => hostOutput(host, deleteLog)))
    const text = await follow(['status', '-i', site.file])
    expect([text.code, text.stdout.split('\n')[0]]).toEqual([
      1,
      '✖ test: 3 members, all in quorum, but no member could start again (data deleted); survives no further failure',
    ])
    for (const command of [
      ['stop', '--on', 'node1', '--allow-downtime'],
      ['exec', '--rolling', '--yes', '--', 'true'],
    ])
      expect(problemsOf(await site.run(command))).toMatchObject([{ code: 'data-deleted' }])
    // The advice for one member counts the others too.
    expect(adviceOf(await site.run(['restart', '--on', 'node1']), 'data-deleted').map(([command]) => command)).toEqual([
      'snapshot',
      'member',
    ])
    const [, ...repairs] = adviceOf(await site.run('up'), 'data-deleted')
    for (const args of repairs) await expectDone(follow([...args, '--yes', '--no-snapshot']))
    await expectHealthyInMemory()
    expect(await hostOutput('node3', 'etcdctl get kept --print-value-only')).toBe('yes\n')
  },
)

/** Lets the SSH user of node1 connect to the peer port of node2, but not shake hands. The members are not affected. */
async function withoutHandshake(target: string, work: () => Promise<void>): Promise<void> {
  const match = `-p tcp -d ${at('node2').address} --dport 2380 -m owner --uid-owner deploy -m length --length 120:65535`
  await hostOutput('node1', `iptables -w -I OUTPUT ${match} -j ${target}`)
  try {
    await work()
  } finally {
    await hostOutput('node1', `iptables -w -D OUTPUT ${match} -j ${target}`)
  }
}

async function expectDelivered(): Promise<void> {
  const store = await openSiteStore(site)
  expect(await hostOutput('node3', 'cat /etc/app/ca.crt /etc/app/app.crt')).toBe(
    `${bundleOf(store.trust().client)}${store.leaf('app', 'client')?.certificate.pem}`,
  )
}

/** The commands that the only problem of this run suggests. */
function adviceOf(run: Run, code: string): string[][] {
  const problems = problemsOf(run)
  expect(problems, eventText(run)).toMatchObject([{ code }])
  return (problems[0]?.suggestions ?? []).map((args) => [...args])
}

function follow(args: readonly string[]): Promise<Run> {
  return runEtcdDeploy([...args], { env: site.env, timeoutMs: 150_000 })
}

/** The new disk of node2 is a tmpfs. Nothing else may need a person. */
async function expectHealthyInMemory(): Promise<void> {
  const { warnings, ...rest } = await status()
  expect(warnings.filter(({ severity }) => severity !== 'note')).toMatchObject([
    { host: 'node2', code: 'data-in-memory' },
  ])
  expect(rest).toMatchObject({
    exitCode: 4,
    quorum: { survives: 1 },
    drift: { changes: [], refused: [] },
    operation: null,
    certificatesDue: [],
  })
  expect(rest.deliveries?.filter(({ due, differs }) => due || differs !== null) ?? []).toEqual([])
}

async function status(): Promise<ClusterStatus> {
  return JSON.parse((await site.run('status')).stdout) as ClusterStatus
}
