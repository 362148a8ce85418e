import { execFileSync } from 'node:child_process'
import { hostname } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import type { HistoryJson } from '#features/history/command.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, stateFiles, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'

test('the hosts keep who changed the cluster, also of killed runs and after down', async () => {
  const hosts: NodeName[] = ['node1', 'node2']
  const site = await newCluster(hosts, { user: 'ops', tls: { mode: 'off' } })
  onTestFinished(() => site.remove())
  const history = async (): Promise<HistoryJson> => JSON.parse((await site.run('history')).stdout) as HistoryJson
  const results = async (): Promise<string[]> =>
    (await history()).entries.map(({ command, result }) => `${command}: ${result}`)

  await expectDone(site.run('up'))
  expect((await site.run('restart')).code).toBe(3)
  expect(await results()).toEqual(['up: done'])

  const killed = await site.run(['restart', '--allow-downtime'], { killAt: 3 })
  expect(killed.signal).toBe('SIGKILL')
  await expect.poll(results, { timeout: 20_000 }).toEqual(['up: done', 'restart --allow-downtime: interrupted'])
  await expectDone(site.run('up'))

  const failing = ['--rolling', '--allow-downtime', '--yes', '--', 'sh', '-c', 'exit 7', 'hunter2']
  expect((await site.run(['exec', ...failing])).code).not.toBe(0)
  expect((await results()).at(-1)).toBe('exec --rolling -- sh …: failed')
  expect(await hostOutput('node1', 'cat /var/log/etcd-deploy/*')).not.toContain('hunter2')

  await hostOutput('node1', 'rm -r /var/log/etcd-deploy')
  await expectDone(site.run(['down', '--yes'], { env: { GITHUB_ACTOR: 'ana' } }))
  const { entries } = await history()
  expect(entries[0]).toMatchObject({ command: 'up', controller: hostname() })
  expect(entries.at(-1)).toMatchObject({ command: 'down', administrator: 'ana', result: 'done' })
})

test('an entry has the key, the commit, the job and the changed keys, also for reads and exec', async () => {
  const site = await newCluster(['node1'], { backup: false })
  onTestFinished(() => site.remove())
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Ana', '-c', 'user.email=ana@example.org', ...args], {
      cwd: site.folder,
      encoding: 'utf8',
    }).trim()
  const newest = async () => (JSON.parse((await site.run('history')).stdout) as HistoryJson).entries.at(-1)
  const sshKeys = [execFileSync('ssh-keygen', ['-lf', stateFiles.key], { encoding: 'utf8' }).split(' ')[1]]
  git('init', '-q')
  site.edit({ settings: { 'snapshot-count': 20_000 }, service: { dropIn: ['Environment=TOKEN=hunter2'] } })
  git('add', 'inventory.ts')
  git('commit', '-qm', 'Tune etcd')
  const commit = git('rev-parse', 'HEAD')

  const ciJob = 'https://git.example/etcd/-/jobs/7'
  await expectDone(site.run('up --allow-downtime', { env: { GITHUB_RUN_ID: undefined, CI_JOB_URL: ciJob } }))
  const changedKeys = ['service.dropIn', 'settings.snapshot-count']
  expect(await newest()).toMatchObject({
    result: 'done',
    sshKeys,
    git: { commit, modified: false },
    ciJob,
    changedKeys,
  })
  const { stdout } = await runEtcdDeploy(['history', '-i', site.file], { env: site.env, timeoutMs: 60_000 })
  expect(stdout).toContain(
    `\n  key ${sshKeys[0]}; commit ${commit.slice(0, 12)}; job ${ciJob}\n  changed: ${changedKeys.join(', ')}\n`,
  )

  site.edit({ ssh: { ...site.inventory.ssh, transport: 'openssh' } })
  const file = join(site.folder, 'saved.db')
  const commands: [string[], string, string][] = [
    [['exec', '--sudo', '--', 'etcdctl', 'put', 'key', 'hunter2'], 'exec --sudo -- etcdctl …', 'done'],
    [['exec', '--', 'sh', '-c', 'exit 4'], 'exec -- sh …', 'failed'],
    [['snapshot save', file], `snapshot save ${file}`, 'done'],
    [['keys get', 'key'], 'keys get key', 'done'],
  ]
  for (const [args, command, result] of commands) {
    await site.run(args)
    expect(await newest()).toMatchObject({ command, result, sshKeys, git: { commit, modified: true } })
  }
  await site.run(['exec', '--', 'sh', '-c', 'echo started; sleep 3'], { killAfter: 'started' })
  await expect.poll(newest, { timeout: 10_000 }).toMatchObject({ command: 'exec -- sh …', result: 'begun' })

  // This user needs a password for sudo, which plain `exec` does not read.
  const ops = { user: 'ops', sudo: { password: { env: 'NOT_SET' } } }
  site.edit({ ssh: { ...site.inventory.ssh, ...ops } })
  await expectDone(site.run(['exec', '--', 'uptime']))
  const logged = await hostOutput('node1', 'journalctl -o cat -t etcd-deploy')
  const lines = logged
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as HistoryJson['entries'][number])
  expect(lines.filter(({ ended }) => ended !== undefined).map(({ command }) => command)).toEqual(
    expect.arrayContaining(['up --allow-downtime', ...commands.map(([, command]) => command), 'exec -- uptime …']),
  )
  expect(logged + (await hostOutput('node1', 'cat /var/log/etcd-deploy/*'))).not.toContain('hunter2')
})
