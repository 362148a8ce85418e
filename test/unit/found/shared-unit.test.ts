import { expect, test } from 'vitest'

import { sharedWith, taskOf } from '#found/shared-unit.ts'

const etcd = '7 5 etcd etcd'
const usual = { name: 'store.service', type: 'simple', mainPid: '5', runsContainer: false }

test.each<[string, Partial<typeof usual>, string[], string[] | undefined]>([
  ['etcd alone', { mainPid: '7' }, [etcd], undefined],
  ['a script that starts only etcd', {}, ['5 1 bash start.sh', etcd], undefined],
  ['su and a shell', { mainPid: '4' }, ['4 1 su su', '5 4 sh sh', etcd], undefined],
  ['a script of SysV init', { name: 'etcd.service', type: 'forking', mainPid: '0' }, [etcd], undefined],
  ['a script that runs a container', { runsContainer: true }, ['5 1 bash etcd', '6 5 docker docker'], undefined],
  ['a script with a second program', {}, ['5 1 sh sh', '6 5 app app', etcd], ['app']],
  ['a second script beside etcd', {}, ['5 1 sh sh', '6 5 sh backup.sh', etcd], ['backup.sh']],
  ['two members', {}, ['5 1 sh sh', '6 5 etcd etcd', etcd], ['etcd']],
  ['supervisord with only etcd', {}, ['5 1 python3 supervisord', etcd], ['supervisord']],
  ['sshd', { name: 'ssh.service', mainPid: '2' }, ['2 1 sshd: sshd', '3 2 sshd: sshd', etcd], ['sshd']],
  ['rc.local', { name: 'rc-local.service', type: 'forking', mainPid: '7' }, [etcd], []],
  ['a unit of the host with the name of one in a container', { mainPid: '99' }, [etcd], []],
])('finds what else a unit runs: %s', (_, unit, tasks, others) => {
  expect(sharedWith('7', { ...usual, ...unit, tasks: tasks.map(taskOf) })).toEqual(others)
})
