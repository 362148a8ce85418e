import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { KvClient } from '#etcd/kv/client.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { emptyAuth } from '#features/auth/users/compare.ts'
import { authDifferences, turnOn, type AuthDifference, type PasswordChange } from '#features/auth/users/differences.ts'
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

    // They are read again only after a change, unless etcd is too old to tell.
    const again = await readAuth(localHost, access, new AbortController().signal)
    expect(again.users === users).toBe(again.revision !== undefined)
    await etcd.etcdctl('user', 'grant-role', 'ü 12', 'ü 10')
    expect((await readAuth(localHost, access, new AbortController().signal)).users.get('ü 12')).toEqual(['ü 10'])
  },
)

test.each(someReleases)('many changes reach etcd $version over one connection', async ({ tarball }) => {
  const etcd = await startEtcd(tarball)
  onTestFinished(() => etcd.stop())
  const access = ['etcd-deploy-test', join(etcd.folder, 'etcdctl'), '', '', '', `http://127.0.0.1:${etcd.port}`]
  const passwords = new Map([['u1', { kind: 'changed', secret: new Secret('Pa55 wörd') } as const]])
  const reach = async (auth: Auth, before: CurrentAuth): Promise<CurrentAuth> => {
    const differences = [...authDifferences(auth, before, before === emptyAuth ? passwords : new Map()), turnOn]
    const sending = { host: 'local', open: async () => etcd.client(), currentAuth: before, onOtherPassword() {} }
    expect(await applyOverOneConnection(session, differences, sending)).toEqual([turnOn])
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

test.each(someReleases)(
  'many passwords of etcd $version are tested and set without a script',
  async ({ tarball, version }) => {
    const hasOptions = atLeast(version, '3.4')
    const etcd = await startEtcd(tarball, hasOptions ? ['--bcrypt-cost=4'] : [])
    onTestFinished(() => etcd.stop())
    const kv = etcd.client()
    onTestFinished(() => kv.close())
    const names = Array.from({ length: 33 }, (_, index) => `u${index}`)
    const [first, second] = [new Secret('first'), new Secret('second')]
    const change = (kind: PasswordChange['kind'], user: string, secret?: Secret): AuthDifference => ({
      kind,
      user,
      roles: ['root'],
      what: user,
      why: '',
      ...(secret && { secret }),
    })
    const differing: string[] = []
    const apply = (isOn: boolean, differences: AuthDifference[]) =>
      applyOverOneConnection(session, differences, {
        host: 'local',
        open: async () =>
          new KvClient(
            new Grpc(
              'local',
              connect({ port: etcd.port, host: '127.0.0.1', noDelay: true }),
              new AbortController().signal,
            ),
            [new Secret(Buffer.from('secret'))],
          ),
        currentAuth: { ...emptyAuth, isOn },
        onOtherPassword: ({ what }) => void differing.push(what),
      })
    for (const words of ['role add root', 'user add root:secret', 'user grant-role root root'])
      await etcd.etcdctl(...words.split(' '))
    for (const name of names) await kv.changeAuth({ method: 'UserAdd', name, password: second })

    expect(
      await apply(
        false,
        names.map((name) => change('password', name, first)),
      ),
    ).toEqual([])
    expect(await kv.rolesOf('u7')).toEqual(['root'])

    if (hasOptions) await etcd.etcdctl('user', 'add', '--no-password', 'locked')
    await etcd.etcdctl('auth', 'enable')
    const forScripts = [
      ...(hasOptions ? [change('password', 'locked', first)] : []),
      change('password', 'root', second),
    ]
    const checks = names.slice(1).map((name) => change('password-check', name, name === 'u1' ? second : first))
    expect(await apply(true, [change('password', 'u0'), ...checks, ...forScripts])).toEqual(forScripts)
    expect(differing).toEqual(['u1'])
    const logins = [kv.acceptsLogin('u0', first), kv.acceptsLogin('u1', second), kv.acceptsLogin('u2', first)]
    expect(await Promise.all(logins)).toEqual([false, true, true])
  },
  120_000,
)

const session = { emit() {}, fence: {} } as unknown as Session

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
