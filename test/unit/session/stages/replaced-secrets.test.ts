import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { restoredUsers } from '#features/auth/restored/users.ts'
import type { Session } from '#session/session.ts'
import { recordSecrets, refuseReplacedSecrets } from '#session/stages/replaced-secrets.ts'
import { twoControllers } from '../../features/state/controllers.ts'
import { dialog } from '../../features/state/team.ts'
import { cluster as clusterWith } from '../../observe/samples.ts'

test('a replaced secret of the backups is installed again only with its own consent', async () => {
  const { ana } = await twoControllers()
  const { cluster } = ana
  const installs = async (secret: string, flag = '--yes'): Promise<boolean> => {
    const reveal = async (): Promise<Secret> => new Secret(secret)
    const session = { ...dialog(flag), cluster, state: ana.state, reveal, changed: new Set(['node1']) }
    const secrets = new Map([['/secrets/key', await reveal()]])
    const [{ status }] = await Promise.allSettled([refuseReplacedSecrets(session, secrets, { mayAsk: true })])
    if (status === 'fulfilled') await recordSecrets(session, secrets)
    return status === 'fulfilled'
  }
  expect([await installs('old'), await installs('new'), await installs('old')]).toEqual([true, true, false])
  expect([await installs('old', '--allow-old-password'), await installs('old')]).toEqual([true, true])
})

test.each([
  ['installs its secrets and passwords with the newest state', undefined, true],
  ['installs none of them if it could not fetch the state', new DeployError({ message: 'wrong passphrase' }), false],
])('a restore %s', async (_, notFetched, installs) => {
  const { ana } = await twoControllers()
  const { auth } = clusterWith({
    tls: { mode: 'mutual' },
    auth: { users: { db: { roles: ['root'], password: { env: 'DB' } } } },
  })
  const reveal = async (): Promise<Secret> => new Secret('perhaps-replaced')
  const parts = { cluster: { ...ana.cluster, auth }, state: ana.state, reveal, sharing: { notFetched } }
  const session = { ...dialog('--yes'), ...parts } as unknown as Session
  const secrets = new Map([['/secrets/key', await reveal()]])
  const [{ status }] = await Promise.allSettled([refuseReplacedSecrets(session, secrets, { mayAsk: false })])
  const data = { isOn: true, revision: 1, users: new Map(), roles: new Map() }
  const { users } = await restoredUsers(session, { data, present: undefined, wasOn: undefined }, undefined)
  expect([status === 'fulfilled', users.users.get('db')?.hash !== '']).toEqual([installs, installs])
})
