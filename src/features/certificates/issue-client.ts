import { lstat, readFile } from 'node:fs/promises'
import { join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { refusedError } from '#base/errors.ts'
import { refuseTracked } from '#base/secret-files.ts'
import { Secret } from '#base/secret.ts'
import { clientRequest, type ClientCertificateFlags } from '#desired/client-certificate.ts'
import { toleratedMs, wrongClock } from '#desired/issue-times.ts'
import { roundedDurationText } from '#observe/clock-offsets.ts'
import { backdated } from '#pki/backdated.ts'
import { noteExported } from '#pki/certificate-at-client.ts'
import { matchesKey, readCertificate, readCertificates, type Certificate } from '#pki/certificate.ts'
import { handoutFiles } from '#pki/client-files.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'
import { needStore, type LocalSession } from '#session/local-session.ts'
import { previousNotes } from './previous-note.ts'

/** Issues a client certificate, and writes it with its key and the CA into the directory. */
export async function issueClient(
  session: LocalSession,
  name: string,
  flags: ClientCertificateFlags,
  directory: string,
): Promise<void> {
  const { cluster, printNote } = session
  const store = needStore(session)
  const notBefore = backdated(Date.now())
  const previous = newestCertificateOf(store, name)
  const request = clientRequest(cluster, name, flags, { before: previous, notBefore })
  refuseClockBehind(store, Date.now(), request.days)
  // Refuse to write the key to a file that Git tracks.
  refuseTracked(join(directory, `${name}.key`))
  await confirmOverwrite(session, store, directory, name)
  refuseUnwritablePki(directory, 'the certificate')
  const [leaf] = await store.issue([request])
  if (leaf === undefined) throw new Error('nothing was issued')
  await writeClientFiles(store, leaf, directory)
  const until = leaf.certificate.notAfter.toISOString().slice(0, 10)
  printNote(`${directory}: ca.crt, ${name}.crt and ${name}.key, ${leaf.certificate.subject}, valid until ${until}`)
  const user = leaf.certificate.name.cn ?? name
  if (cluster.auth !== undefined && user !== 'root' && !Object.hasOwn(cluster.auth.users, user))
    printNote(`auth.users has no user ${user}: without a login, this client can use no key`)
  if (leaf.clamped) printNote('the certificate expires with its CA, earlier than requested')
  for (const note of previousNotes(cluster, store, name)) printNote(note)
}

/** Finds the client's newest certificate, even of a CA no longer trusted, as a renewal keeps its subject and names. */
function newestCertificateOf(store: PkiStore, name: string): Certificate | undefined {
  const last = store.issued.findLast((leaf) => leaf.kind === 'client' && leaf.name === name)
  return last && store.load(last).certificate
}

/** Asks before the client's files replace any that etcd-deploy did not create. */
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

export async function writeClientFiles(store: PkiStore, leaf: StoredLeaf, directory: string): Promise<void> {
  writeFiles(
    handoutFiles(store, leaf).map(({ name, content, mode }) => {
      const path = join(directory, name)
      return content instanceof Secret ? { path, content } : { path, content, publicMode: mode }
    }),
  )
  noteExported(store, leaf.name)
}

/**
 * Refuses to issue a certificate for `days` if the controller's clock is far behind. No host is asked for the time.
 * Instead, the members' certificates give a lower bound: their validity begins at a time that the hosts had reached.
 */
function refuseClockBehind(store: PkiStore, nowMs: number, days: number): void {
  const memberLeaves = store.issued.filter(({ kind }) => kind !== 'client')
  const startsMs = memberLeaves.map(({ name, kind }) => store.leaf(name, kind)?.certificate.notBefore.getTime() ?? 0)
  const behindMs = Math.max(0, ...startsMs) - nowMs
  if (behindMs <= toleratedMs(days)) return
  throw wrongClock(
    {
      code: 'controller-clock-wrong',
      message: `the controller's clock is at least ${roundedDurationText(behindMs)} behind: by this clock, certificates of members are not valid yet`,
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
        const existingCertificate = readCertificate((await readIfPresent(certificate)) ?? '')
        return store.knows(existingCertificate.serial) && matchesKey(existingCertificate, new Secret(text))
      },
    ],
  ]
  const foreignPaths = await Promise.all(
    files.map(async ([path, isOurs]) => {
      const text = await readIfPresent(path)
      return text === undefined || (await isOurs(text).catch(() => false)) ? [] : path
    }),
  )
  return foreignPaths.flat()
}

function isOurBundle(store: PkiStore, text: string): boolean {
  const bundle = readCertificates(text)
  return bundle.length > 0 && bundle.every((ca) => store.knowsCa(ca))
}

/** Returns undefined if the path does not exist. A link or directory has no text, so it counts as a foreign file. */
async function readIfPresent(path: string): Promise<string | undefined> {
  const stats = await lstat(path).catch(() => undefined)
  if (stats === undefined) return undefined
  return stats.isFile() ? readFile(path, 'utf8') : ''
}
