import { basename } from 'node:path'

import { refusedError, warningOf } from '../base/errors.ts'
import type { FeatureFiles } from '../etcd/feature-files.ts'
import { confirmedOr } from './confirm.ts'
import { addToHistory, replacementOf } from './login/password-history.ts'
import type { Session } from './session.ts'
import { readSecrets } from './step-inputs.ts'

type Sharing = Pick<Session, 'cluster' | 'state' | 'reveal' | 'ask' | 'emit' | 'changed'>

/** Leaves out the features with a secret that an administrator has replaced, unless the user allows it. The hosts keep theirs. */
export async function withoutReplacedSecrets(session: Sharing, of: FeatureFiles[]): Promise<FeatureFiles[]> {
  if (session.cluster.state === undefined) return of
  const kept = new Set(of)
  for (const files of of)
    for (const [path, secret] of await readSecrets(session, [files])) {
      const replaced = await replacementOf(await session.state.openPki(), path, secret)
      if (replaced === undefined) continue
      const reason = `your secret ${basename(path)} was replaced by ${replaced.by} at ${replaced.at.replace(/\.\d+Z$/, 'Z')}`
      const refusal = refusedError({
        code: 'password-replaced',
        message: `${reason}, so the hosts keep their secrets`,
        next: [
          `get the present one from ${replaced.by}`,
          'only to install the old one again, add --allow-old-password to up',
        ],
      })
      const question = { question: `${reason}. Install it again?`, flag: '--allow-old-password' }
      await confirmedOr(session.ask, question, refusal).catch((error: unknown) => {
        if (error !== refusal) throw error
        session.emit({ type: 'warning', ...warningOf(refusal) })
        kept.delete(files)
      })
    }
  return [...kept]
}

/** Records the secrets by their paths, beside the passwords. A run without changes records nothing, as it may lack the passphrase. */
export async function recordSecrets(session: Sharing, of: readonly FeatureFiles[]): Promise<void> {
  if (session.cluster.state === undefined || session.changed.size === 0) return
  for (const [path, secret] of await readSecrets(session, of)) {
    const store = await session.state.openPki()
    if (store !== undefined) await addToHistory(store, path, secret)
  }
}
