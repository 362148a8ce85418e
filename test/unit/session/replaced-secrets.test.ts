import { expect, test } from 'vitest'
import { Secret } from '../../../src/base/secret.ts'
import { featureFiles } from '../../../src/etcd/feature-files.ts'
import { resolved } from '../../../src/features/state/takeover/resolved.ts'
import { recordSecrets, withoutReplacedSecrets } from '../../../src/session/replaced-secrets.ts'
import { twoControllers, value } from '../features/state/controllers.ts'
import { dialog } from '../features/state/team.ts'

test('a replaced secret of the backups is installed again only with its own consent', async () => {
  const { ana } = await twoControllers()
  const backup = { every: '6h', copyWith: ['true', '{file}'], secrets: { key: { env: 'KEY' } } }
  const cluster = resolved({ ...value, backup }, ana.cluster.file)
  const installs = async (secret: string, flag = '--yes'): Promise<boolean> => {
    const reveal = async (): Promise<Secret> => new Secret(secret)
    const session = { ...dialog(flag), cluster, state: ana.state, reveal, changed: new Set(['node1']) }
    const kept = await withoutReplacedSecrets(session, [...featureFiles()])
    await recordSecrets(session, kept)
    return kept.length === featureFiles().length
  }
  expect([await installs('old'), await installs('new'), await installs('old')]).toEqual([true, true, false])
  expect([await installs('old', '--allow-old-password'), await installs('old')]).toEqual([true, true])
})
