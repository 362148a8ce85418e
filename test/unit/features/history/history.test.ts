import { describe, expect, test } from 'vitest'

import { changedKeys } from '#features/history/changed-keys.ts'
import { commandLine } from '#features/history/command-line.ts'
import { mergeHistories } from '#features/history/merge.ts'
import { ciJobIn } from '#features/history/origin.ts'
import { acceptedKeyIn, withoutKeyLines } from '#host/openssh/user-key.ts'
import { minimal, resolved } from '../../inventory/samples.ts'

test.each([
  ['member remove', 'member remove node3 --yes -i prod.ts --json', 'member remove node3'],
  ['restart', 'restart --inventory=prod.ts --on node1,node2 -v', 'restart --on node1,node2'],
  ['exec --rolling', 'exec --rolling --sudo -- mysql --password=hunter2 --abort', 'exec --rolling --sudo -- mysql …'],
  ['exec', 'exec --on node1,node2 --sudo -- etcdctl put key hunter2', 'exec --on node1,node2 --sudo -- etcdctl …'],
  ['exec', 'exec --on=node1 -- PASSWORD=hunter2 mysql', 'exec --on=node1 …'],
  ['exec', 'exec etcdctl user add bob -- bob:hunter2', 'exec …'],
  ['exec --rolling', 'exec --rolling hunter2', 'exec --rolling …'],
  ['adopt --convert', 'adopt --convert --binaries https://mirror/hunter2', 'adopt --convert --binaries …'],
  ['run x', 'run TOKEN=hunter2 ana:hunter2@host -- hunter2', 'run … … …'],
  ['up', `up ${'x'.repeat(300)}`, `up ${'x'.repeat(197)}…`],
])('the history shows no secret of %s: %s', (command, args, expected) => {
  expect(commandLine(command, args.split(' '))).toBe(expected)
})

describe('mergeHistories', () => {
  const line = (run: string, day: number, number: number, result: string): string =>
    JSON.stringify({
      run,
      time: `2026-01-0${day}T00:00:00.000Z`,
      administrator: 'ana',
      controller: 'laptop',
      command: run,
      version: '1',
      number,
      result,
    })
  const results = (...outputs: string[][]): string[] =>
    mergeHistories(
      outputs.map((lines) => lines.join('\n')),
      'prod',
    ).map(({ command, result }) => `${command} ${result}`)

  test('takes the last result of each run from any host, and sorts by time', () => {
    const away = ['', line('b', 2, 1, 'running'), line('c', 3, 1, 'running')]
    const other = ['', line('a', 1, 2, 'done'), line('b', 2, 4, 'failed'), line('b', 2, 3, 'done')]
    expect(results(away, other)).toEqual(['a done', 'b failed', 'c interrupted'])
  })

  test('leaves out what a host has recorded for another cluster, such as a drill', () => {
    const of = (cluster: string, run: string): string =>
      line(run, 2, 1, 'done').replace(/\}$/, `,"cluster":"${cluster}"}`)
    expect(results(['', line('old', 1, 1, 'done'), of('drill', 'a'), of('prod', 'b')])).toEqual(['old done', 'b done'])
  })

  test('skips damaged lines, but not the line behind a cut one', () => {
    const cut = line('a', 1, 1, 'done').slice(0, 30) + line('b', 2, 1, 'done')
    expect(results(['', '\0\0', '{"run":"x"}', 'null', cut])).toEqual(['b done'])
  })
})

describe('changedKeys', () => {
  const nodes = { a: { address: '10.0.0.1' }, b: { address: '10.0.0.2' } }
  const withPassword = (env: string) => ({ auth: { users: { app: { roles: [], password: { env } } } } })
  test.each<[object, object, string[]]>([
    [{ version: '3.5.37' }, { version: '3.6.18' }, ['version']],
    [{}, { settings: { 'snapshot-count': 20_000 } }, ['settings.snapshot-count']],
    [
      {},
      { nodes: { ...nodes, b: { ...nodes.b, settings: { 'log-level': 'debug' } } } },
      ['nodes.b.settings.log-level'],
    ],
    [{}, { nodes: { a: nodes.a, c: { address: '10.0.0.3' } } }, ['nodes.b', 'nodes.c']],
    [{}, { service: { dropIn: ['Environment=TOKEN=hunter2'] } }, ['service.dropIn']],
    [{ auth: {} }, withPassword('ONE'), ['auth.users.app.password', 'auth.users.app.roles']],
    [withPassword('ONE'), { ...withPassword('OTHER'), ssh: { user: 'ben' }, binaries: 'source' }, []],
  ])('from %j to %j: %j', (before, after, keys) => {
    expect(changedKeys(resolved(minimal({ nodes, ...before })), resolved(minimal({ nodes, ...after })))).toEqual(keys)
  })
})

test.each([
  [
    { GITHUB_SERVER_URL: 'https://github.com', GITHUB_REPOSITORY: 'acme/etcd', GITHUB_RUN_ID: '7' },
    'https://github.com/acme/etcd/actions/runs/7',
  ],
  [{ CI_JOB_URL: 'https://git.example/etcd/-/jobs/7' }, 'https://git.example/etcd/-/jobs/7'],
  [{ BUILD_URL: 'https://ana:hunter2@ci.example/job/7/?token=hunter2' }, 'https://ci.example/job/7/'],
  [{ BUILD_URL: 'hunter2', GITHUB_RUN_ID: '7' }, undefined],
])('the CI job of %j is %s', (env, url) => {
  expect(ciJobIn(env)).toBe(url)
})

test("OpenSSH's log names the accepted key, and errors do not show that line", () => {
  const key = `SHA256:${'a/+'.repeat(14)}b`
  const log = `debug1: sshconnect2.c:input_userauth_pk_ok():750 (pid=7): Server accepts key: /my key ED25519 ${key} agent\r\nPermission denied\r\n`
  expect([acceptedKeyIn(log), withoutKeyLines(log)]).toEqual([key, 'Permission denied\r\n'])
})
