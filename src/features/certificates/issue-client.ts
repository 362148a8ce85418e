import { lstat, readFile } from 'node:fs/promises'
import { join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { refusedError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { clientRequest, type ClientWishes } from '#desired/client-certificate.ts'
import { toleratedMs, wrongClock } from '#desired/issue-times.ts'
import { durationText } from '#observe/clock-offsets.ts'
import { backdated } from '#pki/backdated.ts'
import { noteExported } from '#pki/certificate-at-client.ts'
import { matchesKey, readCertificate, readCertificates, type Certificate } from '#pki/certificate.ts'
import { handoutFiles } from '#pki/client-files.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { refuseUnwritable } from '#pki/writable.ts'
import { needStore, type LocalSession } from '#session/local-session.ts'
import { ignoreKey } from './ignore-key.ts'

/** Issues a client certificate, and writes it with its key and the CA into the directory. */
export async function issueClient(
  session: LocalSession,
  name: string,
  wishes: ClientWishes,
  directory: string,
): Promise<void> {
  const { cluster, printNote } = session
  const store = needStore(session)
  const notBefore = backdated(Date.now())
  const before = lastOf(store, name)
  const request = clientRequest(cluster, name, wishes, { before, notBefore })
  refuseClockBehind(store, Date.now(), request.days)
  await confirmOverwrite(session, store, directory, name)
  refuseUnwritable(directory, 'the certificate')
  const [leaf] = await store.issue([request])
  if (leaf === undefined) throw new Error('nothing was issued')
  await writeClientFiles(session, store, leaf, directory)
  const until = leaf.certificate.notAfter.toISOString().slice(0, 10)
  printNote(`${directory}: ca.crt, ${name}.crt and ${name}.key, ${leaf.certificate.subject}, valid until ${until}`)
  const user = leaf.certificate.name.cn ?? name
  if (cluster.auth !== undefined && user !== 'root' && !Object.hasOwn(cluster.auth.users, user))
    printNote(`auth.users has no user ${user}: without a login, this client can use no key`)
  if (leaf.clamped) printNote('the certificate expires with its CA, earlier than requested')
}

/** Finds the client's newest certificate, even of a CA no longer trusted, as a renewal keeps its subject and names. */
function lastOf(store: PkiStore, name: string): Certificate | undefined {
  const last = store.issued.findLast((leaf) => leaf.kind === 'client' && leaf.name === name)
  return last && store.load(last).certificate
}

export async function confirmOverwrite(
  { ask }: Pick<LocalSession, 'ask'>,
  store: PkiStore,
  directory: string,
  name: string,
): Promise<void> {
  const files = await foreignFiles(store, directory, name)
  if (files.length === 0) return
  const question = `etcd-deploy did not create ${files.join(', ')}. Overwrite?`
  if (await ask.confirm(question, '--yes')) return
  throw refusedError({ message: `nothing was written: etcd-deploy did not create ${files.join(', ')}` })
}

export async function writeClientFiles(
  { printNote }: Pick<LocalSession, 'printNote'>,
  store: PkiStore,
  leaf: StoredLeaf,
  directory: string,
): Promise<void> {
  ignoreKey(join(directory, `${leaf.name}.key`), printNote)
  writeFiles(handoutFiles(store, leaf).map(({ name, ...file }) => ({ ...file, path: join(directory, name) })))
  noteExported(store, leaf.name)
}

/**
 * Refuses to issue a certificate for `days` if the controller's clock is far behind. This needs no connection to hosts:
 * the certificates of members start at a time that all hosts had reached.
 */
function refuseClockBehind(store: PkiStore, nowMs: number, days: number): void {
  const members = store.issued.filter(({ kind }) => kind !== 'client')
  const startsMs = members.map(({ name, kind }) => store.leaf(name, kind)?.certificate.notBefore.getTime() ?? 0)
  const behindMs = Math.max(0, ...startsMs) - nowMs
  if (behindMs <= toleratedMs(days)) return
  throw wrongClock(
    {
      code: 'controller-clock-wrong',
      message: `the controller's clock is at least ${durationText(behindMs)} behind: by this clock, certificates of members are not valid yet`,
    },
    'synchronise the clock of the controller',
  )
}

/** Lists existing files that would be overwritten, although this store did not create them. */
async function foreignFiles(store: PkiStore, directory: string, name: string): Promise<string[]> {
  const certificate = join(directory, `${name}.crt`)
  const files: [path: string, isOurs: (text: string) => Promise<boolean>][] = [
    [join(directory, 'ca.crt'), async (text) => isOurBundle(store, text)],
    [certificate, async (text) => store.knows(readCertificate(text).serial)],
    // A key is ours if it belongs to the certificate beside it, and that is ours.
    [
      join(directory, `${name}.key`),
      async (text) => {
        const beside = readCertificate((await textOf(certificate)) ?? '')
        return store.knows(beside.serial) && matchesKey(beside, new Secret(text))
      },
    ],
  ]
  const found = await Promise.all(
    files.map(async ([path, isOurs]) => {
      const text = await textOf(path)
      return text === undefined || (await isOurs(text).catch(() => false)) ? [] : path
    }),
  )
  return found.flat()
}

function isOurBundle(store: PkiStore, text: string): boolean {
  const bundle = readCertificates(text)
  return bundle.length > 0 && bundle.every((ca) => store.knowsCa(ca))
}

/** Returns undefined if the path does not exist. A link or directory has no text, so it counts as a foreign file. */
async function textOf(path: string): Promise<string | undefined> {
  const stats = await lstat(path).catch(() => undefined)
  if (stats === undefined) return undefined
  return stats.isFile() ? readFile(path, 'utf8') : ''
}
