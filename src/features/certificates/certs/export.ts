import { existsSync } from 'node:fs'
import { resolve } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { exitCode, refusedError, usageError, type ExitCode } from '#base/errors.ts'
import { isStream, printSecret, writeSecretToStream } from '#base/secret-files.ts'
import { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { refuseReserved } from '#desired/client-certificate.ts'
import { noteExported } from '#pki/certificate-at-client.ts'
import { handoutFiles, newestClientLeaf, type HandoutFile } from '#pki/client-files.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { needStore, withLocalSession, type LocalSession } from '#session/local-session.ts'
import type { CommonOptions } from '#session/options.ts'
import { confirmOverwrite, writeClientFiles } from '../issue-client.ts'
import { secretOption } from './options.ts'

export interface ExportOptions extends CommonOptions {
  format: 'pem' | 'p12' | 'secret'
  out?: string
  password?: string
}

export function certsExport(name: string, options: ExportOptions): Promise<ExitCode> {
  return withLocalSession(options, async (session) => {
    refuseReserved(name)
    const store = needStore(session)
    const leaf = newestClientLeaf(store, name)
    if (leaf === undefined) {
      const next = [
        ...(session.cluster.state === undefined ? [] : [`if a colleague has issued it: ${suggest`state fetch`}`]),
        `to issue one: ${suggest`certs issue ${name}`}`,
      ]
      throw usageError(`there is no client certificate ${name}`, next)
    }
    if (store.isRevoked(leaf.serial)) session.printNote(`${name} is revoked: members reject it`)
    if (options.password !== undefined && options.format !== 'p12')
      throw usageError(
        '--password needs --format p12, as the other formats do not encrypt the key',
        'add --format p12, or leave out --password',
      )
    if (options.format === 'pem') await exportPem(session, store, leaf, options)
    else if (options.format === 'p12') await exportPkcs12(session, store, leaf, options)
    else await exportSecret(session, store, leaf, options)
    noteExported(store, name)
    return exitCode.done
  })
}

async function exportPem(session: LocalSession, store: PkiStore, leaf: StoredLeaf, { out }: ExportOptions) {
  const directory = resolve(out ?? leaf.name)
  await confirmOverwrite(session, store, directory, leaf.name)
  await writeClientFiles(store, leaf, directory)
  session.printNote(`${directory}: ca.crt, ${leaf.name}.crt and ${leaf.name}.key`)
}

async function exportPkcs12(session: LocalSession, store: PkiStore, leaf: StoredLeaf, options: ExportOptions) {
  const file = resolve(options.out ?? `${leaf.name}.p12`)
  const password = await secretOption(session, options.password, {
    flag: '--password',
    label: `password for ${leaf.name}.p12`,
    twice: true,
  })
  if (password.reveal() === '') throw usageError('the password is empty')
  const { makePkcs12 } = await import('#pki/encoding/make-pkcs12.ts')
  const content = await makePkcs12(leaf, store.clientTrust(), { name: leaf.name, password })
  await replaceIfAllowed(session, file, content)
}

async function exportSecret(session: LocalSession, store: PkiStore, leaf: StoredLeaf, { out }: ExportOptions) {
  const yaml = secretYaml(leaf.name, handoutFiles(store, leaf))
  if (out === undefined) printSecret(yaml)
  else await replaceIfAllowed(session, resolve(out), yaml)
}

async function replaceIfAllowed({ ask, printNote }: LocalSession, path: string, content: Secret | Secret<Uint8Array>) {
  if (isStream(path)) return writeSecretToStream(path, content)
  if (existsSync(path) && !(await ask.confirm(`${path} already exists. Overwrite it?`, '--yes'))) {
    throw refusedError({ message: `nothing was written: ${path} already exists` })
  }
  writeFiles([{ path, content }])
  printNote(`${path}: certificate, key and the CA to trust`)
}

/** Returns a Kubernetes Secret of type `kubernetes.io/tls`, with the `ca.crt` that most charts and operators expect. */
function secretYaml(name: string, files: readonly HandoutFile[]): Secret {
  const entries = files.map(({ name: file, content }) => {
    const text = content instanceof Secret ? content.reveal() : content
    return `  ${keyOf(file)}: ${Buffer.from(text).toString('base64')}`
  })
  const head = ['apiVersion: v1', 'kind: Secret', 'type: kubernetes.io/tls', 'metadata:', `  name: ${objectName(name)}`]
  return new Secret([...head, 'data:', ...entries, ''].join('\n'))
}

function keyOf(file: string): string {
  if (file === 'ca.crt') return file
  return file.endsWith('.key') ? 'tls.key' : 'tls.crt'
}

/** Kubernetes allows at most 253 lower-case letters, digits, `-` and `.` in a name. */
function objectName(name: string): string {
  const plain = name.toLowerCase().replace(/[^a-z0-9.-]+/g, '-')
  return `etcd-client-${plain}`.slice(0, 253).replace(/[.-]+$/, '')
}
