import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { memberEnv } from '#deployed/member-env.ts'
import type { Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withoutExternalVariables } from '#observe/foreign/service-environment.ts'
import type { AddedToService, ReachedHost } from '#observe/state.ts'
import { serviceProblems } from '#preflight/service.ts'
import { cluster, host } from '../observe/samples.ts'

const of = cluster()
const node = of.nodes[0] as Node
const at = layoutOf(of)
const dropIn = '/etc/systemd/system/etcd.service.d/own.conf'
const written = memberEnv(clusterOn(of, node), node, {
  state: 'existing',
  token: 't',
  architecture: 'amd64',
  unit: 'u',
  trust: [],
})
const none: AddedToService = { dropIns: [], environmentFiles: [], environment: {}, environmentLines: [] }

function on(added: Partial<AddedToService>, parts: Partial<ReachedHost> = {}): ReachedHost {
  const file = { type: 'file' as const, mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0 }
  const files = new Map([[at.env, { ...file, text: written.text }]])
  return host(of, 'node1', { added: { ...none, ...added }, files, ...parts })
}

const withLines = (...lines: string[]): Partial<AddedToService> => ({
  dropIns: [{ path: dropIn, text: ['[Service]', ...lines, ''].join('\n') }],
})
const withFile = (text: string): Partial<AddedToService> => ({
  ...withLines('EnvironmentFile=-/etc/default/etcd'),
  environmentFiles: [
    { path: at.env, text: written.text },
    { path: '/etc/default/etcd', text },
  ],
})

function found(added: Partial<AddedToService>): { refused: string[]; remarks: string[] } {
  const problems = serviceProblems(of, node, on(added))
  const messages = (warning: boolean): string[] =>
    problems.filter((each) => (each.warning === true) === warning).map(({ error }) => error.message)
  for (const { error, warning } of problems) if (warning !== true) expect(error.exitCode).toBe(3)
  return { refused: messages(false), remarks: messages(true) }
}

describe('a drop-in that endangers the member is refused, with its file and setting', () => {
  test.each<[string, string[], string]>([
    ['a recovery that was forgotten', ['Environment=ETCD_FORCE_NEW_CLUSTER=true'], 'ETCD_FORCE_NEW_CLUSTER=true'],
    ['a variable between others', [`Environment=A=1 "ETCD_UNSAFE_NO_FSYNC=true"`], 'ETCD_UNSAFE_NO_FSYNC=true'],
    [
      'a variable on two lines',
      ['Environment=A=1 \\', '  ETCD_CONFIG_FILE=/etc/etcd.yml'],
      'ETCD_CONFIG_FILE=/etc/etcd.yml',
    ],
    ['another user', ['User=root'], 'User=root'],
    ['another group', ['Group=0'], 'Group=0'],
    ['a flag', ['ExecStart=', `ExecStart=${at.etcd} --force-new-cluster`], '--force-new-cluster=true in ExecStart='],
    [
      'a flag that the settings file also sets',
      ['ExecStart=', `ExecStart=${at.etcd} --name x`],
      '--name=x in ExecStart=',
    ],
    ['a second program', [`ExecStart=${at.etcd}`], `ExecStart=${at.etcd}`],
    ['etcd as root', ['ExecStart=', `ExecStart=+${at.etcd}`], `ExecStart=+${at.etcd}`],
    ['no settings', ['EnvironmentFile='], 'EnvironmentFile='],
    ['removed settings', ['UnsetEnvironment=ETCD_DATA_DIR'], 'UnsetEnvironment=ETCD_DATA_DIR'],
    ['a removed check of the data', ['ExecStartPre='], 'ExecStartPre='],
    ['a data directory in memory', ['TemporaryFileSystem=/var/lib:ro'], 'TemporaryFileSystem=/var/lib:ro'],
    ['another data directory', ['BindPaths=/mnt:/var/lib/etcd'], 'BindPaths=/mnt:/var/lib/etcd'],
    ['data that cannot be written', ['ReadOnlyPaths=/srv /var/lib/etcd'], 'ReadOnlyPaths=/srv /var/lib/etcd'],
    ['a flag in a shell', ['ExecStart=', `ExecStart=/bin/sh -c 'exec ${at.etcd} --name x'`], '--name=x in ExecStart='],
    ['no network', ['PrivateNetwork=yes'], 'PrivateNetwork=yes'],
  ])('%s', (_, lines, setting) => {
    const { refused } = found(withLines(...lines))
    expect(refused).toHaveLength(1)
    expect(refused[0]).toContain(`${dropIn} sets ${setting}: `)
  })

  test('another program, unless it already runs our member correctly', () => {
    const added = withLines('ExecStart=', 'ExecStart=/usr/local/bin/start-etcd')
    expect(found(added).refused).toEqual([])
    const replaced = on(added, { process: { executable: `${at.etcd} (deleted)`, upS: 1, environment: {} } })
    expect(serviceProblems(of, node, replaced)).toEqual([])
    const stopped = on(added, { process: undefined })
    expect(serviceProblems(of, node, stopped)).toHaveLength(1)
  })
})

describe('a harmless drop-in is accepted', () => {
  test.each<[string, string[]]>([
    ['limits', ['LimitNOFILE=1000000', 'Nice=0', 'CPUWeight=200', 'MemoryMax=8G']],
    ['a variable of monitoring', ['Environment=OTEL_SERVICE_NAME=etcd GOGC=50', 'Environment=GOMAXPROCS=2']],
    ["a value that the member's own settings replace", ['Environment=ETCD_NAME=other ETCD_DATA_DIR=/tmp']],
    ['a variable that is removed again', ['Environment=ETCD_FORCE_NEW_CLUSTER=true', 'Environment=']],
    ['a switch that is off', ['Environment=ETCD_FORCE_NEW_CLUSTER=false ETCD_DISCOVERY=']],
    ['a comment', ['#Environment=ETCD_FORCE_NEW_CLUSTER=true', '; User=root']],
    ['the same user', [`User=${of.service.user}`]],
    ['read-only paths around the data', ['ReadOnlyPaths=/', 'ReadOnlyPaths=-/var']],
    ['other directories', ['BindPaths=/mnt:/srv', 'TemporaryFileSystem=/var/lib/etcd-other']],
    ['a wrapper of the same program', ['ExecStart=', `ExecStart=/usr/bin/numactl --interleave=all ${at.etcd}`]],
  ])('%s', (_, lines) => {
    expect(found(withLines(...lines))).toEqual({ refused: [], remarks: [] })
  })

  test('a shell that starts the same program, also while the member is stopped', () => {
    const added = withLines('ExecStart=', `ExecStart=/bin/sh -c 'ulimit -c 0; exec ${at.etcd}'`)
    expect(serviceProblems(of, node, on(added, { process: undefined }))).toEqual([])
  })

  test('with a warning if the inventory could have its setting', () => {
    const { refused, remarks } = found(withLines('Environment=ETCD_LOG_LEVEL=debug'))
    expect(refused).toEqual([])
    expect(remarks).toEqual([expect.stringContaining('ETCD_LOG_LEVEL=debug')])
  })
})

describe('an EnvironmentFile of a drop-in', () => {
  test('is refused if it replaces a setting of the inventory', () => {
    expect(found(withFile('ETCD_DATA_DIR="/srv/etcd"\n')).refused).toEqual([
      expect.stringContaining('/etc/default/etcd sets ETCD_DATA_DIR=/srv/etcd: '),
    ])
  })

  test('may set the same value', () => {
    expect(found(withFile(`ETCD_NAME='node1'\n`))).toEqual({ refused: [], remarks: [] })
  })
})

test('only the first of two drop-ins with the same name is read, and the last name wins', () => {
  const text = (user: string): string => `[Service]\nUser=${user}\n`
  const masked = [
    { path: '/etc/systemd/system/etcd.service.d/a.conf', text: '' },
    { path: '/usr/lib/systemd/system/etcd.service.d/a.conf', text: text('root') },
  ]
  expect(found({ dropIns: masked }).refused).toEqual([])
  const later = [
    { path: '/etc/systemd/system/etcd.service.d/b.conf', text: text(of.service.user) },
    { path: '/run/systemd/system/etcd.service.d/a.conf', text: text('root') },
  ]
  expect(found({ dropIns: later }).refused).toEqual([])
})

test("a variable in systemd's own environment is reported with the file or command that sets it", () => {
  const environment = { ETCD_FORCE_NEW_CLUSTER: 'true' }
  const path = '/etc/systemd/system.conf.d/etcd.conf'
  const environmentLines = [{ path, text: 'DefaultEnvironment=ETCD_FORCE_NEW_CLUSTER=true' }]
  expect(found({ environment, environmentLines }).refused[0]).toContain(path)
  const [problem] = serviceProblems(of, node, on({ environment }))
  expect(problem?.error.next).toEqual(['on node1: systemctl unset-environment ETCD_FORCE_NEW_CLUSTER'])
})

test('secrets are not printed', () => {
  const added = withLines(
    'Environment=AWS_SECRET=hidden1 ETCD_DISCOVERY=https://d/hidden2',
    'Environment=ETCD_PROXY=https://me:hidden3@proxy',
  )
  const { refused } = found(added)
  expect(refused).toHaveLength(2)
  expect(JSON.stringify(refused)).not.toMatch(/hidden/)
})

test('a variable of a drop-in does not restart the member again and again', () => {
  const process = { executable: at.etcd, upS: 1, environment: { ETCD_NAME: 'node1', ETCD_LOG_LEVEL: 'debug' } }
  const added = { ...none, ...withLines('Environment=ETCD_LOG_LEVEL=debug ETCD_NAME=x') }
  expect(withoutExternalVariables(process, added, written.text).environment).toEqual({ ETCD_NAME: 'node1' })
  expect(withoutExternalVariables(process, none, written.text)).toBe(process)
})
