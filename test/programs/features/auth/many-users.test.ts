import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { emptyAuth } from '#features/auth/users/compare.ts'
import { authDifferences, turnOn } from '#features/auth/users/differences.ts'
import { permissionText } from '#features/auth/users/permissions.ts'
import { readAuth, type CurrentAuth } from '#features/auth/users/read.ts'
import { applyOverOneConnection } from '#features/auth/users/send-many.ts'
import type { Host } from '#host/host.ts'
import type { Auth } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { authOf } from '../../../unit/features/auth/samples.ts'
import { someReleases, startEtcd } from '../../etcd/kv/local-etcd.ts'

test.each(someReleases)(
  'many users and roles of etcd $version are read without a process for each',
  async ({ tarball }) => {
    const etcd = await startEtcd(tarball)
    onTestFinished(() => etcd.stop())
    const names = Array.from({ length: 17 }, (_, index) => `ü ${index + 10}`)
    for (const name of names) {
      await etcd.etcdctl('role', 'add', name)
      await etcd.etcdctl('user', 'add', `${name}:secret`)
    }
    await etcd.etcdctl('role', 'grant-permission', '--prefix', 'ü 10', 'readwrite', '/a/')
    await etcd.etcdctl('role', 'grant-permission', 'ü 10', 'read', 'k')
    await etcd.etcdctl('user', 'grant-role', 'ü 11', 'ü 10')
    const [counting, calls] = [join(etcd.folder, 'counting'), join(etcd.folder, 'calls')]
    writeFileSync(counting, `#!/bin/sh\necho >>'${calls}'\nexec '${etcd.folder}/etcdctl' "$@"\n`, { mode: 0o755 })

    const access = ['etcd-deploy-test', counting, '', '', '', `http://127.0.0.1:${etcd.port}`]
    const { users, roles } = await readAuth(localHost, access, new AbortController().signal)

    expect(users).toEqual(new Map(names.map((name) => [name, name === 'ü 11' ? ['ü 10'] : []])))
    expect([...roles.keys()]).toEqual(names)
    expect(roles.get('ü 10')?.map(permissionText)).toEqual(['read and write the prefix /a/', 'read the key k'])
    expect(readFileSync(calls).length).toBeLessThanOrEqual(4)
  },
)

test.each(someReleases)('many changes reach etcd $version over one connection', async ({ tarball }) => {
  const etcd = await startEtcd(tarball)
  onTestFinished(() => etcd.stop())
  const access = ['etcd-deploy-test', join(etcd.folder, 'etcdctl'), '', '', '', `http://127.0.0.1:${etcd.port}`]
  const passwords = new Map([['u1', { kind: 'changed', secret: new Secret('Pa55 wörd') } as const]])
  const session = { emit() {}, fence: {} } as unknown as Session
  const reach = async (auth: Auth, before: CurrentAuth): Promise<CurrentAuth> => {
    const differences = [...authDifferences(auth, before, before === emptyAuth ? passwords : new Map()), turnOn]
    expect(await applyOverOneConnection(session, 'local', differences, async () => etcd.client())).toEqual([turnOn])
    const found = await readAuth(localHost, access, new AbortController().signal)
    expect(authDifferences(auth, found, new Map())).toEqual([])
    return found
  }
  const numbered = <T>(letter: string, count: number, of: (index: number) => T): Record<string, T> =>
    Object.fromEntries(Array.from({ length: count }, (_, index) => [`${letter}${index}`, of(index)]))
  const first = authOf({
    roles: numbered('r', 18, () => ({ read: ['', { key: 'k' }], write: [{ from: 'a' }], readWrite: ['/¿'] })),
    users: numbered('u', 4, (index) => ({ roles: [`r${index}`] })),
  })
  const second = authOf({
    roles: numbered('r', 17, () => ({ readWrite: [{ key: 'k' }, { from: 'a', to: 'c' }] })),
    users: numbered('u', 3, () => ({ roles: ['r1'] })),
  })
  await reach(second, await reach(first, emptyAuth))
  await etcd.etcdctl('auth', 'enable')
  await etcd.etcdctl('--user=u1:Pa55 wörd', 'put', 'k', 'v')
})

const localHost = {
  name: 'local',
  dial: async (host, port) => connect({ host, port }),
  async run([script], { stdoutTo }) {
    const { status, stdout, stderr } = spawnSync('sh', ['-s', '--', ...(script?.args ?? [])], {
      input: script?.text ?? '',
    })
    stdoutTo?.(stdout)
    return { blocks: [{ code: status ?? 1, stdout: stdout.toString() }], stderr: stderr.toString(), durationMs: 0 }
  },
} satisfies Partial<Host> as unknown as Host
