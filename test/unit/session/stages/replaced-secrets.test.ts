import { expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { recordSecrets, refuseReplacedSecrets } from '#session/stages/replaced-secrets.ts'
import { twoControllers } from '../../features/state/controllers.ts'
import { dialog } from '../../features/state/team.ts'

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
