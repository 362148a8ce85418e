import { usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { DeliveryOptions } from '#features/delivery/api.ts'
import type { LeafKind } from '#pki/leaf.ts'
import type { OperationOptions } from '#session/operation/run.ts'
import { withSession } from '#session/session.ts'
import { rotationName } from './operation-name.ts'

export interface RotateOptions extends OperationOptions, DeliveryOptions {
  only?: LeafKind[]
  /** Only certificates that expire within so many days. */
  ifExpiring?: number
  /** Not an option: the run is the renewal of `maintain`. */
  lastThird?: true
  ca?: true
  to?: 'imported'
  /** `prompt`, `env:NAME` or `file:PATH`. */
  oldPassphrase?: string
}

export function rotateCerts(options: RotateOptions): Promise<ExitCode> {
  const command = options.ca === true ? rotationName : 'rotate-certs'
  return withSession({ command, silentUnlessChanging: options.ifExpiring !== undefined }, options, async (session) => {
    const { cluster } = session
    if (cluster.tls.mode === 'off')
      throw usageError(`${cluster.name} runs without TLS: it has no certificates`, suggest`tls enable`)
    if (options.oldPassphrase !== undefined)
      await (await import('./change-passphrase.ts')).changePassphrase(session, options.oldPassphrase)
    if (options.ca === true) return (await import('./rotate-ca.ts')).runCaRotation(session, options)
    if (options.ifExpiring !== undefined) return (await import('./nightly.ts')).renewExpiring(session, options)
    return (await import('./renew.ts')).renew(session, options)
  })
}
