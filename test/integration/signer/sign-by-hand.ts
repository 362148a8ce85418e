import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { asWindowsSaves } from '../../unit/pki/signer/as-windows-saves.ts'
import type { CompanyCa } from '../../unit/pki/signer/company-ca.ts'

/** Signs each file in `requests` with OpenSSL, and removes it. The answers get the names and formats of Active Directory's web page. */
export function signByHand(ca: CompanyCa, folder: string, ...more: string[]): void {
  const requests = join(folder, 'requests')
  const answers = join(folder, 'answers')
  rmSync(answers, { recursive: true, force: true })
  mkdirSync(answers)
  for (const [index, name] of readdirSync(requests).toReversed().entries()) {
    const formats = Object.values(
      asWindowsSaves(ca.sign(join(requests, name), ...more), readFileSync(ca.chain, 'utf8')),
    )
    writeFileSync(join(answers, `certnew (${index}).cer`), formats[index % formats.length] ?? '')
  }
  rmSync(requests, { recursive: true })
}
