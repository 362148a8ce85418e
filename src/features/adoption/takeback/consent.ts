import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Certificate } from '#pki/certificate.ts'
import type { PkiStore } from '#pki/store.ts'
import { confirmedOr, notConfirmed } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import type { ConsentOptions } from '../differences/consent.ts'
import { accessOption } from '../differences/differences.ts'

export interface AccessChange {
  what: string
  /** How to avoid the change. */
  instead: string
}

interface Takeback {
  /** The CAs whose keys are lost. The members will trust a new CA in addition. */
  lost: readonly Certificate[]
  /** Revoked serial numbers that neither a CA's signature nor a majority of hosts confirms. */
  unconfirmed: readonly string[]
  /** The hosts that were read, if they are a minority. */
  survivors?: readonly string[] | undefined
}

/** Lists how a takeback, which rebuilds the lost `pki/` from the hosts, changes who may connect to the cluster. */
export function accessChanges(store: PkiStore | undefined, { lost, unconfirmed, survivors }: Takeback): AccessChange[] {
  const names = lost.map(({ subject }) => JSON.stringify(subject)).join(' and ')
  const newCa = {
    what: `the key of ${names} is lost, so the members will also trust a new CA, and restart one after the other`,
    instead:
      'no new CA is needed with a pki/ that has the key, with --ca-cert FILE --ca-key FILE, or with its tls.signer',
  }
  const serials = unconfirmed.filter((serial) => store?.isRevoked(serial) !== true)
  const revocations = {
    what: `all members will reject these serial numbers, although only a minority lists them, without the signature of a known CA: ${serials.slice(0, 20).join(', ')}`,
    instead: `to let a majority decide, make all hosts reachable: ${suggest`status`}`,
  }
  const minority = {
    what: `only ${survivors?.join(', ')} could be read, so no other host confirms the revocations`,
    instead: `if other hosts can come back, wait for them: ${suggest`status`}`,
  }
  return [
    ...(survivors === undefined ? [] : [minority]),
    ...(lost.length > 0 ? [newCa] : []),
    ...(serials.length > 0 ? [revocations] : []),
  ]
}

/** Shows the changes, and throws unless the user agrees at the prompt or with their own flag. `--yes` is not enough. */
export async function askForAccessChanges(
  { ask, emit }: Pick<Session, 'ask' | 'emit'>,
  changes: readonly AccessChange[],
  options: ConsentOptions,
): Promise<void> {
  if (changes.length === 0) return
  const message = 'taking the cluster back changes who may connect'
  const lines = changes.map(({ what }) => what)
  emit({ type: 'note', message: `${message}:`, lines: lines.map((line) => `  ${line}`) })
  if (options.allowAccessChanges === true) return
  await confirmedOr(
    ask,
    { question: 'Accept these changes of who may connect?', flag: accessOption },
    refusedError({
      code: 'access-changes',
      message: `${message}; nothing was changed`,
      answered: lines.join('\n'),
      next: [...changes.map(({ instead }) => instead), `to accept that: ${suggest`adopt --convert ${accessOption}`}`],
    }),
  )
}

export async function confirmTakeback({ cluster, ask }: Session): Promise<void> {
  const question = `Take ${cluster.name} back: copy the members' certificates and keys to ${cluster.pki.dir}, and make every other copy of pki/ outdated?`
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
}
