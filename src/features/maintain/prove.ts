import { combineErrors, DeployError } from '../../base/errors.ts'
import type { PkiStore } from '../../pki/store.ts'
import { refuseUnwritable } from '../../pki/writable.ts'
import type { Session } from '../../session/session.ts'
import type { CurrentStatus } from '../status/api.ts'

/** Throws unless this run has all that a renewal needs, months before the first one is due: logins, passphrases, a writable `pki/`. */
export async function proveAccess(
  { cluster }: Session,
  store: PkiStore,
  { status, observed }: CurrentStatus,
): Promise<void> {
  const ofHosts = [...observed.hosts].flatMap(([host, on]) => {
    if (on.kind !== 'unreachable') return []
    return on.error instanceof DeployError ? on.error : new DeployError({ host, message: on.error.message })
  })
  const ofMachines = (status.deliveries ?? []).flatMap(({ client, host, notSeen }) =>
    notSeen === null || ofHosts.some((error) => error.host === host)
      ? []
      : new DeployError({
          host,
          message: `the certificate of ${client} could not be delivered: ${notSeen}`,
          next: `check the machine, and tls.clients.${client}.deliver`,
        }),
  )
  const errors = [...ofHosts, ...ofMachines]
  if (errors.length > 0) throw combineErrors(errors, `${errors.length} logins failed`)
  if (cluster.tls.mode === 'off') return
  refuseUnwritable(store.folder, 'certificates')
  await store.proveKey()
}
