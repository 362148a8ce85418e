import { expect, test } from 'vitest'

import { readEtcd } from '#observe/parse/etcd.ts'

const header = '"header":{"cluster_id":204,"member_id":161,"revision":7}'
const status = (more = ''): string =>
  `status [{"Endpoint":"e","Status":{${header},"version":"3.3.25","leader":161,"raftTerm":3,"raftIndex":9${more}}}]`

test.each([
  ['the status of 3.4 and later', [status(',"errors":["alarm:CORRUPT "]'), 'status exit 0']],
  ['the list of alarms of 3.3', [status(), 'status exit 0', 'alarms alarm:CORRUPT ', 'alarms ', 'alarms exit 0']],
])('reads active alarms from %s', (_, lines) => {
  const stdout = ['health exit 0', ...lines, ''].join('\n')
  const errors = readEtcd({ code: 0, stdout, firstLineAtMs: 0 })?.status?.errors
  expect(errors?.map((text) => text.trim())).toEqual(['alarm:CORRUPT'])
})

const refusal = 'health Error: etcdserver: user name is empty'

test.each([
  ['has no password', [refusal, 'health exit 1', '#@ login missing'], true, { kind: 'missing' }],
  [
    'has a wrong one',
    [refusal, 'health Error: authentication failed', 'health exit 2', '#@ login wrong'],
    true,
    { kind: 'wrong' },
  ],
  ['has the right one', ['health exit 0', '#@ login accepted 0af3'], true, { kind: 'accepted', sha256: '0af3' }],
  ['logs in too slowly', [refusal, 'health Error: context deadline exceeded', 'health exit 2'], true, undefined],
  ['finds damaged data', [refusal, 'health Error: etcdserver: corrupt cluster', 'health exit 1'], false, undefined],
  ['may not read its key file', ['health Error: open admin.key: permission denied', 'health exit 2'], false, undefined],
])('tells the health of a member from the login, if the probe %s', (_, lines, healthy, login) => {
  const etcd = readEtcd({ code: 0, stdout: `${lines.join('\n')}\n`, firstLineAtMs: 0 })
  expect({ healthy: etcd?.healthy, login: etcd?.login }).toEqual({ healthy, login })
})

test.each([
  ['etcdserver: no leader', true],
  ['etcdserver: user name is empty', undefined],
])('a member without a status that refuses a watch with "%s" lacks a leader: %s', (reason, lacksLeader) => {
  const stdout = `health exit 1\nstatus exit 2\nwatch watch was canceled (${reason})\n`
  expect(readEtcd({ code: 0, stdout, firstLineAtMs: 0 })?.lacksLeader).toBe(lacksLeader)
})

test.each([
  ['the same process', '71', 'process 71', true],
  ['no process', '0', 'process 71', false],
  ['no process, like the probe of etcd before its request', '0', 'process 0', false],
  ['an earlier process', '64', 'process 71', false],
  ['no process in our unit, as another tool runs the member', '0', '', true],
  ['no answer from systemd', undefined, 'process 71', true],
])('decides whether a successful read shows health if the probe of the host found %s', (_, mainPid, asked, healthy) => {
  const etcd = readEtcd({ code: 0, stdout: `${asked}\nhealth exit 0\n`, firstLineAtMs: 0 }, mainPid)
  expect(etcd).toMatchObject({ healthy, trouble: healthy ? '' : 'it started while its host was read' })
})
