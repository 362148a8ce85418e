import { afterAll, beforeAll, expect, test } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { long, loseHosts, lost, readKeysOn, recover, three } from '../recovery/lost-quorum.ts'
import { listedBackups, postponeTimer, warningsOf } from '../support/backups.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { advised, expectEnd } from '../support/restores.ts'
import { eventsOf, expectDone, problemsOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

// Each host decides what its copies do.
const backup = { every: '6h', journal: '1h', copyWith: ['sh', '/srv/copy.sh', '{file}', '/srv/{name}'] }
const copyOn = (host: NodeName, before = ''): Promise<string> =>
  hostOutput(host, 'cat >/srv/copy.sh', `${before}\ncp "$1" "$2"\n`)
let site: Site

beforeAll(async () => {
  site = await newCluster(three, { backup })
  await Promise.all([postponeTimer(), ...three.map((host) => copyOn(host))])
  await hostOutput('node1', 'etcdctl put saved yes')
}, long.timeout)
afterAll(() => site.remove())

/** Makes each reader of the host's backups hang, and starts a job that does so, even when it is told to stop. */
async function hangDirectory(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `set -e; mkdir -p /var/lib/prometheus/node-exporter
     folder=/var/backups/etcd/$(sed -n 's/.*"clusterId": *"0*\\([0-9a-f]*\\)".*/\\1/p' /var/lib/etcd-deploy/etcd/formed.json)
     mkdir -p $folder; cd $folder
     mkfifo 2026-01-01T00-00-00Z-${host}.info; touch 2026-01-01T00-00-00Z-${host}.db
     systemctl start --no-block etcd-backup`,
  )
}

/** The longest time that one task or change has taken. */
function longestS(run: Run): number {
  return (
    Math.max(...[...eventsOf(run, 'task-end'), ...eventsOf(run, 'change-end')].map(({ durationMs }) => durationMs)) /
    1000
  )
}

test('backup now names a hanging copy, goes on, and waits for a slow one', long, async () => {
  await copyOn('node1', 'sleep 9999')
  // One process that writes 2 KiB a second, for longer than a hang may last.
  await copyOn(
    'node2',
    `case $1 in *.db) perl -e 'open F, ">/srv/slow"; for (1..70) { syswrite F, "x" x 2048; sleep 1 }' ;; esac`,
  )
  const run = await expectEnd(site.run('backup now', { timeoutMs: 300_000 }), 1)

  expect(problemsOf(run).filter(({ code }) => code === 'backup-hangs')).toMatchObject([
    { host: 'node1', answered: expect.stringMatching(/^copyWith hangs in sleep while it copies .*node1\.db/) },
  ])
  expect(
    eventsOf(run, 'task-end')
      .slice(0, 3)
      .map(({ id, outcome }) => `${id} ${outcome}`),
  ).toEqual(['backup-node1 failed', 'backup-node2 done', 'backup-node3 done'])
  expect(run.stdout).toMatch(/"task-begin"[^\n]*backup-node2[^]*"task-end"[^\n]*backup-node1/)
  expect(longestS(run)).toBeLessThan(180)

  await Promise.all(three.map((host) => copyOn(host)))
  const [, ...words] = advised(run, /systemctl kill/)
  await hostOutput('node1', `${words.slice(words.indexOf('systemctl')).join(' ')}; systemctl stop etcd-backup-journal`)
  await expectDone(site.run(['backup now', '--on', 'node1']))
})

test('a restore goes on without a host whose backups hang', long, async () => {
  await expectDone(site.run(['backup now', '--on', 'node2']))
  await hangDirectory('node1')
  await copyOn('node1', 'sleep 9999')
  const run = await expectEnd(site.run(['snapshot restore', '--replace', '--latest', '--yes']), 0)
  expect(warningsOf(run)).toMatch(/the directory \/var\/backups\/etcd hangs/)
  expect(warningsOf(run)).toMatch(/copyWith hangs in sleep.*; trying another member/)
  expect(run.stdout).toMatch(/etcd-backup.service hangs, and is killed/)
  expect(longestS(run)).toBeLessThan(60)
  expect(await readKeysOn('node1')).toEqual(['saved'])
  await hostOutput('node1', 'rm /var/backups/etcd/*/2026-01-01T*')
  expect(await listedBackups(site)).toContainEqual(
    expect.objectContaining({ host: 'node2', restore: expect.anything() }),
  )
  await copyOn('node1')
  await hostOutput('node1', 'systemctl stop etcd-backup etcd-backup-journal')
})

test('recover goes on if the backups of the survivor hang', long, async () => {
  await hangDirectory('node1')
  await loseHosts(lost)
  await untilLeaderless('node1')
  const run = await expectEnd(site.run(recover), 0)
  expect(warningsOf(run)).toMatch(/could not be listed: the directory \S+ hangs; no progress for 5 s/)
  expect(longestS(run)).toBeLessThan(60)
  expect(await readKeysOn('node1')).toEqual(['saved'])
})
