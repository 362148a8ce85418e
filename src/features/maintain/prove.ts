import { combineErrors, DeployError } from '#base/errors.ts'
import { allSignedBy } from '#features/certificates/api.ts'
import type { CurrentStatus } from '#features/status/api.ts'
import { MemberHeld } from '#observe/holds.ts'
import type { PkiStore } from '#pki/store.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'
import type { Session } from '#session/session.ts'

/**
 * Throws unless this run has everything that a renewal needs: logins, passphrases and a writable `pki/`. This shows a
 * problem months before the first renewal is due.
 */
export async function proveAccess(
  { cluster }: Session,
  store: PkiStore,
  { status, observed }: CurrentStatus,
): Promise<void> {
  const hostErrors = [...observed.hosts].flatMap(([host, hostState]) => {
    if (hostState.kind !== 'unreachable' || hostState.error instanceof MemberHeld) return []
    return hostState.error instanceof DeployError
      ? hostState.error
      : new DeployError({ host, message: hostState.error.message })
  })
  const deliveryErrors = (status.deliveries ?? []).flatMap(({ client, host, notSeen }) =>
    notSeen === null || hostErrors.some((error) => error.host === host)
      ? []
      : new DeployError({
          host,
          message: `the certificate of ${client} could not be delivered: ${notSeen}`,
          next: `check the machine, and tls.clients.${client}.deliver`,
        }),
  )
  const errors = [...hostErrors, ...deliveryErrors]
  if (errors.length > 0) throw combineErrors(errors, `${errors.length} logins failed`)
  if (cluster.tls.mode === 'off') return
  refuseUnwritablePki(store.folder, 'certificates')
  await store.proveKey()
}

/** Lets the program of `tls.signer` sign a throwaway certificate, as only that proves that it finds its secrets. */
export async function proveSigner({ cluster }: Session, store: PkiStore, { observed }: CurrentStatus): Promise<void> {
  const ca = store.signerCa()
  if (ca === undefined || store.signing.isByHand) return
  await store.signing.sign(allSignedBy(ca, cluster, store, observed).slice(0, 1), ca)
}
