import { join } from 'node:path'

import { expect, test } from 'vitest'

import { hostOutput, onHost } from '../../lab/lab.ts'
import { labRelease, newestRelease } from '../../lab/releases/versions.ts'
import { deployClusterOn, long } from '../recovery/lost-quorum.ts'
import { expectDone } from '../support/run-events.ts'

test.for([labRelease['3.3'], labRelease['3.4'], labRelease['3.5'], newestRelease])(
  'etcd %s works with the users that a restore has written',
  long,
  async (version) => {
    const site = await deployClusterOn(['node1'], { version })
    const file = join(site.folder, 'open.db')
    await hostOutput('node1', 'etcdctl user add db:old')
    await expectDone(site.run(['snapshot save', file]))
    const users = { db: { roles: ['db', 'app'], password: { env: 'DB_PASSWORD' } } }
    site.edit({ auth: { roles: { db: { readWrite: ['/service/', '/app/'] }, app: {} }, users } })
    // pki/ does not know of this, but the data that down leaves does.
    await hostOutput(
      'node1',
      'etcdctl user add root:unused && etcdctl user grant-role root root && etcdctl auth enable',
    )
    await expectDone(site.run(['down', '--yes']))
    await expectDone(site.run(['snapshot restore', file], { env: { DB_PASSWORD: 'nëw' } }))

    const put = async (password: string, key: string): Promise<boolean> =>
      (await onHost('node1', `etcdctl --dial-timeout=20s --user db:${password} put ${key} x`)).code === 0
    expect([await put('old', '/app/x'), await put('nëw', '/app/x'), await put('nëw', '/x')]).toEqual([
      false,
      true,
      false,
    ])
    await hostOutput('node1', 'echo next | etcdctl user passwd db --interactive=false')
    expect(await put('next', '/service/x')).toBe(true)
  },
)
