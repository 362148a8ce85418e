import { hash } from 'node:crypto'

import { readCrl } from '#pki/revocation/read-crl.ts'
import { certificatesIn } from './model/certificates.ts'
import { pkiIndexPath, type World } from './model/world.ts'

/**
 * Returns a text that is equal for states that differ only in times and in random values, such as IDs, tokens and the
 * serials of certificates. Each such value is replaced by the place of its first use.
 */
export function stateKey({ machines, etcd, controller, user }: World): string {
  const hosts = machines.map(({ files, process, ...rest }) => ({
    ...rest,
    files: [...files]
      .map(([path, file]) => `${path} ${file.owner} ${file.mode} ${outline(path, file.text)}`)
      .toSorted(),
    process: process && {
      ...process,
      pid: 0,
      startedMs: 0,
      clientCas: outline('', process.clientCas),
      peerCas: outline('', process.peerCas),
    },
  }))
  // Of the revisions of pki/, only the last index counts.
  const last = pkiIndexPath(controller)
  const local = [...controller].flatMap(([path, { text }]) => {
    if (path === last) return outline('', text.replaceAll(/"(revision|crl)": \d+/g, ''))
    return /^pki\/\w+\/\d|\/snapshots/.test(path) ? [] : `${path} ${outline(path, text)}`
  })
  const ordinals = new Map<string, number>()
  const placeOf = (value: string): string => `#${ordinals.get(value) ?? ordinals.set(value, ordinals.size).size - 1}`
  return hash(
    'sha1',
    JSON.stringify([{ ...etcd, added: 0 }, hosts, local, user])
      .replaceAll(times, '')
      .replaceAll(randomValues, placeOf),
  )
}

const times = /\d{4}-\d\d-\d\dT[\d:.-]+Z/g
const randomValues = /\b[\da-f]{12,}\b/gi

const outlines = new Map<string, string>()

/** Shortens a file to its random values and a checksum of the rest. */
function outline(path: string, text: string): string {
  if (/\.(key|p12)$/.test(path)) return ''
  const known = outlines.get(text)
  if (known !== undefined) return known
  const short = path.endsWith('.crl') ? revokedSerials(text) : outlineOfText(text)
  outlines.set(text, short)
  return short
}

function revokedSerials(text: string): string {
  return readCrl(Buffer.from(text, 'latin1'))
    .revoked.map(({ serial }) => serial)
    .join()
}

function outlineOfText(text: string): string {
  const certificates = certificatesIn(text).map(({ x509 }) => [x509.serialNumber, x509.subject, x509.subjectAltName])
  const plain = (certificates.length > 0 ? certificates.join() : text).replaceAll(times, '')
  return [`_${hash('sha1', plain.replaceAll(randomValues, ''))}`, ...(plain.match(randomValues) ?? [])].join()
}
