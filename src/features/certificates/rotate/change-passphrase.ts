import { usageError } from '#base/errors.ts'
import { parseSecretSource } from '#editing/answers.ts'
import type { Session } from '#session/session.ts'
import { openRotationStore } from './run-rotation.ts'

/** Encrypts the CA keys with the passphrase of the inventory. `oldSource` is the text of `--old-passphrase`. */
export async function changePassphrase(session: Session, oldSource: string): Promise<void> {
  const { cluster, emit, reveal, sharing } = session
  const source = parseSecretSource(
    '--old-passphrase',
    oldSource,
    `previous passphrase of the CA key of ${cluster.name}`,
  )
  if (cluster.pki.passphrase === undefined)
    throw usageError('--old-passphrase needs a new one', 'set its source in the inventory: tls.pki.passphrase')
  const change = async (): Promise<void> => {
    const store = await openRotationStore(session)
    if (!(await store.changePassphrase(await reveal(source)))) return
    const message = 'the CA keys have the new passphrase, which all other controllers need too'
    emit({ type: 'note', message, stateChanged: true })
  }
  await (sharing?.changing(change) ?? change())
}
