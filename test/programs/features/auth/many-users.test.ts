import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { permissionText } from '#features/auth/users/permissions.ts'
import { readAuth } from '#features/auth/users/read.ts'
import type { Host } from '#host/host.ts'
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
