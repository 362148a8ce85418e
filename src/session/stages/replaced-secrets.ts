import { basename } from 'node:path'

import { refusedError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { addToHistory, readPasswordReplacement } from '#login/password-history.ts'
import { confirmedOr } from '../confirm.ts'
import type { Session } from '../session.ts'

/** The secrets of features, by their paths on the hosts. */
type Secrets = ReadonlyMap<string, Secret>

/**
 * If administrators share `pki/` (`cluster.state`), it has a history of the hashes of secrets. This refuses a secret
 * that somebody has since replaced with a newer one, as installing it would undo that. With `mayAsk`, the user can
 * allow it.
 */
export async function refuseReplacedSecrets(
  { cluster, state, ask, sharing }: Pick<Session, 'cluster' | 'state' | 'ask' | 'sharing'>,
  secrets: Secrets,
  { mayAsk }: { mayAsk: boolean },
): Promise<void> {
  if (cluster.state === undefined) return
  // Without the shared state, it is unknown whether a secret was replaced. Only repairs continue this far after a
  // failed fetch.
  if (!mayAsk && secrets.size > 0 && sharing?.notFetched !== undefined) throw sharing.notFetched
  for (const [path, secret] of secrets) {
    const replaced = await readPasswordReplacement(await state.openPki(), path, secret)
    if (replaced === undefined) continue
    const { by, at } = replaced
    const message = `your secret ${basename(path)} was replaced by ${by} at ${at.replace(/\.\d+Z$/, 'Z')}`
    const next = [`get the present one from ${by}`, 'only to install the old one again, add --allow-old-password to up']
    const refusal = refusedError({ code: 'password-replaced', message, next })
    if (!mayAsk) throw refusal
    await confirmedOr(ask, { question: `${message}. Install it again?`, flag: '--allow-old-password' }, refusal)
  }
}

/**
 * Adds the secrets' hashes to the password history. Skipped if no host has changed and the passphrase of the shared
 * state is unavailable without a prompt.
 */
export async function recordSecrets(
  { cluster, state, reveal, changed }: Pick<Session, 'cluster' | 'state' | 'reveal' | 'changed'>,
  secrets: Secrets,
): Promise<void> {
  if (cluster.state === undefined || secrets.size === 0) return
  const { passphrase } = cluster.state
  const hasPassphrase = passphrase.from !== 'prompt' && (await reveal(passphrase).catch(() => undefined)) !== undefined
  const store = hasPassphrase || changed.size > 0 ? await state.openPki() : undefined
  if (store !== undefined) for (const [path, secret] of secrets) await addToHistory(store, path, secret)
}
