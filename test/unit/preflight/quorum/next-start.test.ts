import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { readDependents, readNextStart } from '#observe/parse/next-start.ts'
import type { ObservedFile, ObservedState, ReachedHost } from '#observe/state.ts'
import { nextStartWarnings } from '#preflight/quorum/next-start.ts'
import { guard, type Stop } from '#preflight/quorum/restart.ts'
import { reasonWithDependents } from '#steps/dependents.ts'
import { cluster, host } from '../../observe/samples.ts'

const three = cluster()
const layout = layoutOf(three)
const sameIds = ['process-uid 999', 'process-gid 999', 'user etcd', 'group etcd', 'uid 999']
const file = (text: string): ObservedFile => ({
  type: 'file',
  mode: 0o644,
  owner: 'root',
  group: 'root',
  size: 1,
  modifiedS: 0,
  text,
})

/** node1, whose probe has printed these lines about its next start. */
function node1(lines: string[], more: Partial<ReachedHost> = {}, without = ''): ReachedHost {
  const usual = host(three, 'node1', more)
  const unit = `# Managed by etcd-deploy for cluster ${three.name};\nEnvironmentFile=${layout.env}\nExecStart=${layout.etcd}\n`
  const env = `ETCD_KEY_FILE=${layout.serverKey}\n`
  const files = new Map([
    ...usual.files,
    [layout.unit, file(unit)],
    [layout.env, file(env)],
    [layout.etcd, file('')],
    [layout.serverKey, file('')],
  ])
  for (const folder of ['snap', 'wal']) files.set(`/var/lib/etcd/member/${folder}`, file(''))
  files.delete(without)
  const environment = { ...usual.process?.environment, DEPLOYED_UNIT: 'a', ETCD_DATA_DIR: '/var/lib/etcd' }
  const nextStart = readNextStart([...lines, ...sameIds, 'gid 999'])
  return { ...usual, files, process: { executable: layout.etcd, upS: 9, environment, nextStart } }
}

function refusal(hostState: ReachedHost, change: Partial<Stop> = {}) {
  const observed: ObservedState = {
    hosts: new Map(three.nodes.map(({ name }) => [name, name === 'node1' ? hostState : host(three, name)])),
  }
  return guard(three, { host: 'node1', what: 'restart', why: 'a test', takesDown: 'node1', ...change }, observed)
}

function withSetting(line: string): ReachedHost {
  const hostState = node1([])
  return { ...hostState, files: new Map(hostState.files).set(layout.env, file(`${line}\n`)) }
}

const noexec = { mounts: ['/', '/opt'], restricted: new Map([['/opt', 'noexec' as const]]) }

describe('a stop', () => {
  test('passes if nothing has changed', () => {
    expect(refusal(node1([]))).toBeUndefined()
    expect(nextStartWarnings(three, 'node1', node1([]))).toEqual([])
  })

  test.each(['ETCD_SNAPSHOT_COUNT=5000', 'ETCD_LOG_LEVEL=debug', 'ETCD_LOG_LEVEL=', 'ETCD_UNKNOWN=1'])(
    'passes after the harmless edit %s',
    (line) => expect(refusal(withSetting(line))).toBeUndefined(),
  )

  test.each<[string, ReachedHost, string]>([
    ['a closed parent', node1(['denied enter /opt']), 'exec --sudo --on node1 -- chmod a+x /opt'],
    ['noexec', node1([`denied run ${layout.etcd}`], noexec), '-- mount -o remount,exec /opt'],
    ['a closed key', node1([`denied read ${layout.serverKey}`]), 'etcd-deploy up'],
    ['a missing key', node1([], {}, layout.serverKey), 'etcd-deploy up'],
    ['a missing unit', node1([], {}, layout.unit), 'etcd-deploy up'],
    ['an invalid setting', withSetting('ETCD_SNAPSHOT_COUNT=many'), 'etcd-deploy up'],
    ['a unit that only the inventory knows', withSetting('ETCD_QUOTA_BACKEND_BYTES=8GiB'), 'etcd-deploy up'],
    ['a new ID', node1(['gid 2400', 'denied enter /etc/etcd']), 'etcd-deploy up'],
    ['a failed try', node1(['untried setpriv: not permitted']), 'setpriv --reuid etcd'],
    ['a path that the host has made up', node1(['denied enter /root']), `chmod a+rx ${layout.etcd}`],
  ])('is refused for %s, whatever the consent', (_, hostState, repair) => {
    expect(refusal(hostState)).toEqual({
      error: expect.objectContaining({
        code: 'next-start-fails',
        exitCode: 3,
        next: [expect.stringContaining(repair)],
      }),
    })
  })

  test('passes if its own change repairs the cause, and only then', () => {
    const content = { kind: 'bytes' as const, bytes: new Uint8Array(), sha256: '' }
    const script = { text: '', files: [{ path: layout.env, content, mode: 0o640, owner: 'root', group: 'etcd' }] }
    expect(refusal(node1([], {}, layout.env), { script })).toBeUndefined()
    expect(refusal(node1(['denied enter /opt']), { script })).toBeDefined()
    expect(refusal(node1(['gid 2400']), { repairs: [three.paths.config] })).toBeUndefined()
    expect(refusal(node1(['gid 2400', 'denied enter /opt']), { repairs: [three.paths.config] })).toBeDefined()
  })

  test.each([
    ['/var/lib/etcd/member/snap/db', true],
    ['/var/lib/etcd/member.old/snap/db', false],
  ])('is refused if %s is open, and another file is at the path', (name, isHidden) => {
    const { error } = refusal(node1([`lost ${name}`], { mounts: ['/', '/var/lib/etcd'] }), { repairs: [''] }) ?? {}
    expect(error).toMatchObject({ code: 'data-replaced' })
    expect(error?.next.join('\n').includes('umount /var/lib/etcd')).toBe(isHidden)
  })
})

test('a reason names the dependent units, and only valid names of units', () => {
  const sections: Record<string, string[]> = {
    dependents: ['a.service 1', 'b@x\\x2dy.service 2', '--all 3', '$(id).service 4'],
    'bound-dependents': ['b@x\\x2dy.service 2'],
  }
  const hostState = host(three, 'node1', { dependents: readDependents((name) => sections[name] ?? []) })
  expect(reasonWithDependents('why', 'stop', hostState)).toMatch(
    /^why; .*stop and start.*: b@x\\x2dy\.service; .*running: a\.service$/,
  )
  expect(reasonWithDependents('why', 'restart', hostState)).toMatch(
    /^why; [^;]*running: a\.service, b@x\\x2dy\.service$/,
  )
  expect(reasonWithDependents('why', 'stop', host(three, 'node1'))).toBe('why')
})
