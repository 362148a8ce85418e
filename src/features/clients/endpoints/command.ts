import { join, resolve } from 'node:path'

import { exitCode, usageError, DeployError, type ExitCode } from '#base/errors.ts'
import { suggest, suggestAsIs } from '#base/suggest.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { prometheusName, refuseReserved } from '#desired/client-certificate.ts'
import { isClientRevoked, usableClients } from '#desired/revoked-clients.ts'
import { clientPrograms } from '#etcd/client-programs.ts'
import { leastForKubeadm } from '#etcd/releases/changes.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Cluster } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { nodeEntry } from '#inventory/source/node-entry.ts'
import { newestClientLeaf } from '#pki/client-files.ts'
import { leafPath } from '#pki/files.ts'
import type { PkiStore } from '#pki/store.ts'
import { needStore, withLocalSession, type LocalSession } from '#session/local-session.ts'
import type { CommonOptions } from '#session/options.ts'
import { clientSettings, type ClientAccess, type SupportedProgram } from './client-settings.ts'
import { dnsRecords } from './dns-records.ts'
import { checksClientPort, haproxyConfig, parseListenAddress, listenWarnings, refuseCheckWithKey } from './haproxy.ts'
import { accessOf, clientOfUser, loginFor, loginNotes } from './login.ts'
import { commonServerNames, sniOf } from './server-names.ts'

/**
 * The options of `endpoints`. `for` is the program whose settings are printed, `client` names the client certificate,
 * and `dir` is the directory of its files on the client's machine.
 */
export interface EndpointsOptions extends CommonOptions {
  for?: SupportedProgram
  client?: string
  user?: string
  dir?: string
  listen?: string
  domain?: string
}

/** The output of `endpoints --json`. */
export interface EndpointsJson extends ClientAccess {
  v: 1
  type: 'endpoints'
}

/**
 * The command `endpoints`: prints the client URLs of the cluster, or with `--for` the settings of a client program. It
 * connects to no host. It prints paths of keys, but no secrets.
 */
export function printEndpoints(options: EndpointsOptions): Promise<ExitCode> {
  return withLocalSession(options, (session) => {
    const { cluster } = session
    refuseUnfitOptions(options)
    const urls = cluster.nodes.flatMap((node) => clientUrls(cluster, node))
    const { client, files, dir } = filesFor(session, { ...clientOfUser(session, options), ...options })
    const login = loginFor(session, options, client)
    const access = { endpoints: urls, ...files, ...accessOf(login) }
    const json: EndpointsJson = { v: 1, type: 'endpoints', ...access }
    if (options.json === true) process.stdout.write(`${JSON.stringify(json)}\n`)
    else if (options.for === undefined) process.stdout.write(`${urls.join(',')}\n`)
    else process.stdout.write(settingsFor(session, options.for, access, options))
    if (options.for === 'kubeadm' && !atLeast(cluster.version, leastForKubeadm))
      session.printNote(
        `kubeadm 1.34 and later needs etcd ${leastForKubeadm} or later, and this cluster has ${cluster.version}: see ${suggestAsIs`upgrade --help`}`,
      )
    for (const note of loginNotes(login, options, client)) session.printNote(note)
    // Another controller may have replaced the admin's certificate. This command cannot see that, as it reads no host.
    if (client === adminName)
      session.printNote(`each rotate-certs revokes this certificate; if etcd rejects it, see why: ${suggest`status`}`)
    warnOfMissing(session)
    // A delivery is an entry of the inventory by which etcd-deploy itself copies the files to the client's machines.
    const isDelivered = cluster.deliveries?.some((each) => each.client === client && each.directory === dir) === true
    if (client !== undefined && dir !== undefined && !isDelivered)
      session.printNote(
        `copy the files of the client certificate to ${dir} on each machine of the client; write them with: ${suggest`certs export ${client} --format pem --out DIR`}`,
      )
    return Promise.resolve(exitCode.done)
  })
}

function refuseUnfitOptions({ for: program, listen, domain, dir = '' }: EndpointsOptions): void {
  if (listen !== undefined && program !== 'haproxy') throw usageError('--listen needs --for haproxy')
  if (domain !== undefined && program !== 'dns') throw usageError('--domain needs --for dns')
  if (program === 'haproxy' && /\p{Cc}/u.test(dir)) throw usageError('--dir contains control characters')
}

function settingsFor(
  session: LocalSession,
  program: SupportedProgram,
  access: ClientAccess,
  options: EndpointsOptions,
): string {
  const { cluster, store, printNote } = session
  const names = commonServerNames(cluster, store)
  if (program === 'dns') return dnsRecords(cluster, store, options.domain)
  if (program === 'haproxy') {
    const listen = parseListenAddress(options.listen)
    for (const warning of listenWarnings(cluster, names, listen)) printNote(warning)
    return haproxyConfig(cluster, listen, access)
  }
  const sni = sniOf(names)
  if (program === 'apisix' && access.caFile !== undefined && sni === undefined)
    printNote(
      `APISIX needs a DNS name that the certificates of all members contain: add one to tls.sans, then run: ${suggest`up`}`,
    )
  for (const caveat of clientPrograms[program].caveats ?? []) printNote(caveat)
  return clientSettings(program, access, cluster.version, sni)
}

/** Warns of members that `pki/` records but an old inventory lacks, because the output lacks their URLs. */
function warnOfMissing({ cluster, store, printNote }: LocalSession): void {
  // `formed` is the record of the bootstrapped cluster.
  const missing = (store?.records.formed?.members ?? []).filter(
    (member) => !cluster.nodes.some(({ name, peer }) => name === member.name || peer.address === member.peer.address),
  )
  for (const member of missing)
    printNote(
      `the URL of ${member.name} is missing, because this member is not in the inventory; add it to nodes: ${nodeEntry(member.name, member)}`,
    )
}

/**
 * Chooses the client certificate, and returns the paths of its files: in `pki/`, or in `dir` on the client's machine.
 * It returns no files if TLS is off, if only the URLs were requested, or if the program needs none.
 */
function filesFor(session: LocalSession, options: EndpointsOptions): ClientFiles & { dir?: string } {
  const { cluster } = session
  const { for: program } = options
  const areFilesRequested = program !== undefined || options.dir !== undefined || options.client !== undefined
  const needsNone = program === 'dns' || (program === 'haproxy' && !checksClientPort(cluster))
  if (cluster.tls.mode === 'off' || !areFilesRequested || needsNone) return { files: {} }
  const store = needStore(session)
  // With mutual TLS, HAProxy's health check needs a client certificate, which also gives access to the data. So use one
  // only if the user has named it, or has issued one called `haproxy`.
  const isKeyChosen = options.client !== undefined || candidates(store).includes('haproxy')
  if (program === 'haproxy' && cluster.tls.mode === 'mutual' && !isKeyChosen) refuseCheckWithKey(cluster)
  // Most programs have a usual directory for the files. etcdctl has none, and uses those in `pki/`.
  const defaultDir = options.dir ?? (program && clientPrograms[program].directory)
  if (defaultDir === undefined) return filesInPki(cluster, store, options.client)
  const client = options.client ?? defaultClient(candidates(store), program)
  const dir = options.dir ?? cluster.deliveries?.find((each) => each.client === client)?.directory ?? defaultDir
  // With TLS, Milvus needs a client certificate even if the members ask for none.
  const tls = program === 'milvus' ? { ...cluster.tls, mode: 'mutual' as const } : cluster.tls
  return { ...exportedFilePaths({ ...cluster, tls }, store, dir, client), dir }
}

function defaultClient(clients: readonly string[], program: SupportedProgram | undefined): string | undefined {
  if (clients.length === 1) return clients[0]
  const isKubernetes = program === 'kube-apiserver' || program === 'kubeadm' || program === 'k3s'
  return clients.find((name) => name === program) ?? clients.find((name) => isKubernetes && name === 'apiserver')
}

interface ClientFiles {
  /** Absent if TLS is off or the members require no client certificates. */
  client?: string
  files: Omit<ClientAccess, 'endpoints'>
}

/** Returns the paths of the files that `certs export` writes into `folder`, which may be on another machine. */
function exportedFilePaths(
  { tls }: Cluster,
  store: PkiStore,
  folder: string,
  requested: string | undefined,
): ClientFiles {
  const dir = resolve(folder)
  const caFile = join(dir, 'ca.crt')
  if (tls.mode === 'server') return { files: { caFile } }
  if (requested !== undefined) refuseReserved(requested)
  const client = usableClient(store, requested) ?? onlyClient(store)
  return { client, files: { caFile, certFile: join(dir, `${client}.crt`), keyFile: join(dir, `${client}.key`) } }
}

/** Returns the paths of the files in `pki/`, by default those of the admin. */
function filesInPki({ tls }: Cluster, store: PkiStore, requested: string | undefined): ClientFiles {
  const caFile = trustedCa(store)
  if (tls.mode === 'server') return { files: { caFile } }
  const client = usableClient(store, requested) ?? adminName
  const leaf = newestClientLeaf(store, client)
  if (leaf === undefined)
    throw new DeployError({
      message: `${store.folder} has no client certificate for ${client} yet`,
      next: client === adminName ? `create it with: ${suggest`up`}` : issueIt(client),
    })
  const certFile = leafPath(store.folder, leaf)
  return { client, files: { caFile, certFile, keyFile: certFile.replace(/\.crt$/, '.key') } }
}

/**
 * Returns the path of the main CA, and throws if a rotation has two. A CA with `kinds` is no main CA: it signs only
 * those kinds of certificates.
 */
function trustedCa({ trusted, authorities, folder }: PkiStore): string {
  const [only, ...others] = authorities.filter(
    ({ generation, kinds }) => trusted.includes(generation) && kinds === undefined,
  )
  if (only !== undefined && others.length === 0) return join(folder, String(only.revision), 'ca.crt')
  throw new DeployError({
    message: 'clients must trust two CAs during a CA rotation, and pki/ has no file with both',
    next: `write such a file with ${suggest`certs export NAME --format pem --out DIR`}, then add --dir DIR`,
  })
}

function issueIt(client: string): string {
  return `issue it with: ${suggest`certs issue ${client}`}`
}

/** Returns the name unchanged, but throws if that client has no certificate or a revoked one. */
function usableClient(store: PkiStore, name: string | undefined): string | undefined {
  if (name === undefined) return undefined
  const next = issueIt(name)
  if (newestClientLeaf(store, name) === undefined)
    throw usageError(`no client certificate was issued for ${name}`, next)
  if (isClientRevoked(store, { name, kind: 'client' }))
    throw new DeployError({ message: `the client certificate of ${name} is revoked`, next })
  return name
}

/** Lists the clients that may be chosen by default. Omits Prometheus, whose certificate the user may not know of. */
function candidates(store: PkiStore): string[] {
  return usableClients(store).filter((name) => name !== prometheusName)
}

function onlyClient(store: PkiStore): string {
  const names = candidates(store)
  const [only, ...others] = names
  if (only === undefined)
    throw new DeployError({
      message: `no client certificate has been issued yet${usableClients(store).length > 0 ? ', except for Prometheus' : ''}`,
      next: `issue one with: ${suggest`certs issue NAME`}; or add the client to tls.clients in the inventory and run ${suggest`up`}`,
    })
  if (others.length === 0) return only
  throw usageError(
    `several clients have certificates: ${names.join(', ')}`,
    'select one with --client NAME, or add a client with the name of the program to tls.clients',
  )
}
