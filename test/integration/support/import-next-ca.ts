import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { makeCa } from '#pki/ca.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { expectDone } from './run-events.ts'
import type { Site } from './site.ts'
import { openSiteStore } from './store.ts'

/** Imports a new external CA as the target of the next rotation, because etcd-deploy creates at most one CA an hour. */
export async function importNextCa(site: Site): Promise<number> {
  const { cert, key } = await writeNextCa(site)
  const args = ['certs', 'import-ca', '-i', site.file, '--ca-cert', cert, '--ca-key', key]
  await expectDone(runEtcdDeploy(args, { timeoutMs: 60_000, env: site.env }))
  const { importedTarget } = await openSiteStore(site)
  if (importedTarget === undefined) throw new Error('the CA was not imported')
  return importedTarget
}

/** Returns the files of a new external CA. */
export async function writeNextCa(site: Site): Promise<{ cert: string; key: string }> {
  const { authorities } = await openSiteStore(site)
  const notBefore = new Date(Date.now() - 300_000)
  const about = { key: 'ecdsa-p256', subject: {}, notBefore, years: 10 } as const
  const made = await makeCa({ ...about, cluster: 'elsewhere', generation: authorities.length })
  const cert = join(site.folder, 'elsewhere.crt')
  const key = join(site.folder, 'elsewhere.key')
  writeFileSync(cert, made.certificate.pem)
  writeFileSync(key, made.key.reveal(), { mode: 0o600 })
  return { cert, key }
}
