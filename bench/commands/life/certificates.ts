import { join } from 'node:path'

import { signByHand } from '../../../test/integration/signer/sign-by-hand.ts'
import { companyCa } from '../../../test/unit/pki/signer/company-ca.ts'
import type { Stopwatch } from '../stopwatch.ts'

export async function renewCertificates(watch: Stopwatch): Promise<void> {
  await watch.changes('certs issue', { args: ['guest', '--out', 'issued'], isTextOnly: true })
  await watch.changes('certs export', { args: ['guest', '--format', 'pem', '--out', 'exported'], isTextOnly: true })
  await watch.changes('certs revoke', { args: ['guest', '--yes'] })
  await watch.reads('certs list')
  await watch.changes('rotate-certs', { args: ['--yes'] })
}

export async function replaceKeys(watch: Stopwatch): Promise<void> {
  const ca = companyCa()
  const members = (await watch.members()).length
  await watch.changes('auth rotate-key', { args: ['--yes', '--allow-downtime'], byTools: { start: members } })
  const files = ['--ca-cert', ca.chain, '--ca-key', ca.key]
  await watch.changes('certs import-ca', { args: files, isTextOnly: true })
  const rotation = ['--allow-downtime', '--to', 'imported', '--yes', '--no-pause', '--no-snapshot']
  await watch.changes('rotate-certs --ca', { args: rotation, byTools: { start: 2 * members } })
}

/** Needs no cluster. */
export async function useSigner(watch: Stopwatch): Promise<void> {
  const { folder } = watch.trial
  const ca = companyCa('Signer')
  await watch.edit({ tls: { ...(await watch.inventory()).tls, signer: { ca: ca.issuing } } })
  await watch.changes('certs request', { args: ['--out', join(folder, 'requests')] })
  signByHand(ca, folder)
  await watch.changes('certs accept', { args: [join(folder, 'answers')], isTextOnly: true })
}
