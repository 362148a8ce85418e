import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { maintainTimerFiles } from '#deployed/maintain-timer.ts'
import { secretsToChange } from '#features/cluster/down/known-secrets.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedFile } from '#observe/state.ts'
import { away, cluster, host } from '../../observe/samples.ts'

const plain = cluster()
const secret = { env: 'SECRET' }
const delivering = (...to: string[]) =>
  cluster({ tls: { clients: { app: { cn: 'app', deliver: { to, directory: '/etc/app/tls' } } } } })
const withBackup = cluster({
  backup: { every: '6h', copyWith: ['cp', '{file}', '{secrets}'], secrets: { s3: secret } },
})
const withAuth = cluster({ tls: {}, auth: { users: {} } })

interface Case {
  applied?: Cluster
  endsCluster?: true
  hasAdoptedCa?: true
  /** A file on node1, while node3 does not answer; or on node3. */
  file?: [node: 'node1' | 'node3', path: string, text: string]
}

function scheduledOn(controller: string): NonNullable<Case['file']> {
  const run = { time: '2026-11-20T03:00:00.000Z', controller }
  const record = {
    lastRun: { ...run, administrator: 'ana', result: 'done' },
    schedule: { ...run, everySeconds: 86_400 },
  }
  return ['node1', layoutOf(plain).maintained, JSON.stringify(record)]
}

test.each<[string, Cluster, Case, RegExp[]]>([
  ['the smallest inventory', plain, {}, []],
  ['backups', withBackup, {}, [/^backup\.secrets \(s3\).*etcd-deploy up$/]],
  ['backups that the inventory no longer has', plain, { applied: withBackup }, [/^backup\.secrets/]],
  ['auth', withAuth, {}, [/auth rotate-key$/]],
  ['auth in a cluster that ends', withAuth, { endsCluster: true }, []],
  ['a password of root', cluster({ auth: { root: { password: secret } } }), {}, [/^auth\.root/, /rotate-key$/]],
  ['a delivery to it', delivering('node3'), {}, [/certs revoke app/]],
  ['a delivery that was deleted with the node', delivering('node1'), { applied: delivering('node3') }, [/revoke app/]],
  ['a delivery to another host', delivering('node1'), {}, []],
  ['a shared state', cluster({ state: { passphrase: secret } }), {}, [/state passphrase, then .*rotate-certs --ca$/]],
  ['an adopted CA', plain, { hasAdoptedCa: true }, [/rotate-certs --ca$/]],
  ['a timer of maintain', plain, { file: ['node3', maintainTimerFiles(plain).timer, ''] }, [/maintain --install/]],
  ['a schedule on the dead host', plain, { file: scheduledOn('node3.example.org') }, [/maintain --install/]],
  ['a schedule elsewhere', plain, { file: scheduledOn('laptop') }, []],
])(
  'the secrets of node3 with %s',
  (_, of, { applied = of, endsCluster = false, hasAdoptedCa = false, file }, lines) => {
    const [name = 'node1', path = '/none', text = ''] = file ?? []
    const entry: ObservedFile = { type: 'file', mode: 0o600, owner: 'root', group: 'root', size: 1, modifiedS: 0, text }
    const observed = {
      hosts: new Map([['node3', away] as const, [name, host(of, name, { files: new Map([[path, entry]]) })]]),
    }
    const found = secretsToChange([of, applied], { hosts: of.nodes.slice(2), observed, endsCluster, hasAdoptedCa })
    expect(found).toEqual(lines.map((line) => expect.stringMatching(line) as unknown))
  },
)
