import { refusedError } from '#base/errors.ts'
import { canonicalSerial } from '#pki/certificate.ts'
import { confirmedOr } from '#session/confirm.ts'
import type { AskPerson } from '#ui/ask.ts'
import type { Adopted } from '../adopted.ts'
import { accessOption } from '../differences/differences.ts'

/**
 * Asks before a revert would admit revoked certificates again: the previous set-up has its own revocation list, or
 * none. `--yes` does not answer this question.
 */
export async function confirmReadmitted(
  ask: Pick<AskPerson, 'confirm'>,
  revoked: readonly { serial: string }[],
  records: readonly Pick<Adopted, 'revoked'>[],
): Promise<void> {
  const serials = revoked
    .map(({ serial }) => serial)
    .filter((serial) => records.some((record) => record.revoked?.map(canonicalSerial).includes(serial) !== true))
  if (serials.length === 0) return
  const message = `the previous set-up would admit certificates that were revoked since: ${serials.join(', ')}`
  const next = `add them to its own revocation list, or accept that; then add ${accessOption}`
  await confirmedOr(
    ask,
    { question: `Return although ${message}?`, flag: accessOption },
    refusedError({ message, next }),
  )
}
