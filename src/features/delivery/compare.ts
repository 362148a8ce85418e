import { DeployError, refusedError, type ErrorFacts } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { bytesContent } from '#desired/file.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import type { Change } from '#engine/playbook.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { FilePut } from '#host/host.ts'
import type { Delivery } from '#inventory/model.ts'
import { signedBy, type Certificate } from '#pki/certificate.ts'
import { handoutFiles, newestClientLeaf } from '#pki/client-files.ts'
import type { PkiStore } from '#pki/store.ts'
import { reloadedUnit, type DeliveredFile, type DeliveryReading, type ObservedDelivery } from './read.ts'

/**
 * A delivery copies the certificate files of one client to one of its machines, and may then run the user's command
 * `reloadWith` there. A marker file on the machine records for which files, and with which command, a reload has last
 * succeeded.
 */
export interface DeliveryChange extends Change<unknown> {
  delivery: Delivery
}

export interface DeliveryPlan {
  changes: DeliveryChange[]
  /** Machines that could not be read, or on which the client is not installed yet. A later run delivers to them. */
  unread: DeployError[]
  /** Directories with files that must not be replaced. */
  refused: DeployError[]
  /**
   * Deliveries whose marker file lacks the reload command, because an earlier release of etcd-deploy wrote it. The
   * `script` records the present command without running it, so that an update of etcd-deploy restarts no program.
   */
  unrecorded: Pick<DeliveryChange, 'delivery' | 'script'>[]
}

/** Leaves out revoked clients. They get no files until `certs issue` has given them a new certificate. */
export function notRevoked(deliveries: readonly Delivery[], store: PkiStore | undefined): Delivery[] {
  return deliveries.filter(({ client }) => !store || !isClientRevoked(store, { name: client, kind: 'client' }))
}

/**
 * Compares the files on the clients' machines with the certificates in `store`, and plans the deliveries. In a dry run,
 * `reissued` lists the clients that would get a new certificate first.
 */
export function compareDeliveries(
  readings: readonly DeliveryReading[],
  store: PkiStore | undefined,
  reissued: readonly string[] = [],
): DeliveryPlan {
  const plan: DeliveryPlan = { changes: [], unread: [], refused: [], unrecorded: [] }
  for (const { delivery, observed } of readings) {
    if (observed instanceof DeployError) {
      plan.unread.push(notRead(delivery, observed))
      continue
    }
    const foreign = foreignFile(delivery, observed, store)
    // A certificate that is not issued yet has no files to compare.
    const files = reissued.includes(delivery.client) ? [] : desiredFiles(delivery, store)
    const why = files.length === 0 ? 'the certificate will be issued first' : difference(delivery, observed, files)
    if (foreign !== undefined) plan.refused.push(foreign)
    else if (observed.lacks !== undefined) {
      plan.unread.push(notInstalled(delivery, observed.lacks))
      // The client reads its files when it starts, so they need not wait for the reload.
      const { reloadWith: _, ...filesOnly } = delivery
      const whyFiles = files.length === 0 ? why : difference(filesOnly, observed, files)
      if (observed.lacks !== 'owner' && whyFiles !== undefined) plan.changes.push(changeOf(filesOnly, files, whyFiles))
    } else if (why !== undefined) plan.changes.push(changeOf(delivery, files, why))
    else if (delivery.reloadWith !== undefined && observed.reloadedWith === undefined) {
      // The files are current, but the marker does not name the command: see `unrecorded`.
      const args = [
        delivery.directory,
        delivery.client,
        checksumOf(files),
        commandChecksum(delivery.reloadWith),
        delivery.reloadWith[0] ?? '',
      ]
      plan.unrecorded.push({ delivery, script: { text: recordCommand, args, changes: true } })
    }
  }
  return plan
}

/**
 * Groups the changes into waves, which run one after the other. `reloadWith` may restart a program, so the machines of
 * such a client are in different waves. So are the changes for one machine, or the failure of one would skip the
 * others.
 */
export function deliveryWaves(changes: readonly DeliveryChange[]): DeliveryChange[][] {
  const waves: DeliveryChange[][] = []
  for (const change of changes) {
    const { client, reloadWith } = change.delivery
    const collides = ({ host, delivery }: DeliveryChange): boolean =>
      host === change.host || (reloadWith !== undefined && delivery.client === client)
    const free = waves.find((wave) => !wave.some(collides))
    if (free === undefined) waves.push([change])
    else free.push(change)
  }
  return waves
}

/**
 * Returns a function to call for each change right before it is applied. After a failed reload, the other machines of
 * that client get only their files, because the same command might stop the program on all of them.
 */
export function untilReloadFails(): (change: DeliveryChange) => DeliveryChange {
  const failed = new Set<string>()
  return (change) => {
    const { reloadWith: _, ...filesOnly } = change.delivery
    if (failed.has(filesOnly.client)) return changeOf(filesOnly, change.script.files ?? [], change.why)
    return {
      ...change,
      explain(failure) {
        if (failure.code === reloadFailed) failed.add(filesOnly.client)
        return explain(change.delivery, failure)
      },
    }
  }
}

type DesiredDeliveryFile = FilePut & { name: string }

/**
 * The files that a client gets. Only the key belongs to `owner`, so that clients with different owners can share a
 * directory and its `ca.crt`.
 */
function desiredFiles({ client, directory, owner }: Delivery, store: PkiStore | undefined): DesiredDeliveryFile[] {
  const leaf = store && newestClientLeaf(store, client)
  if (store === undefined || leaf === undefined) return []
  return handoutFiles(store, leaf).map(({ name, content, mode }) => ({
    name,
    path: `${directory}/${name}`,
    content: bytesContent(Buffer.from(typeof content === 'string' ? content : content.reveal())),
    mode,
    // Only the key is a `Secret` instead of a string.
    owner: typeof content === 'string' ? 'root' : owner,
    group: 'root',
  }))
}

/**
 * Returns why the files must be delivered or reloaded, if so. `reloaded` and `reloadedWith` are the marker's checksums.
 */
function difference(
  { reloadWith }: Delivery,
  observed: ObservedDelivery,
  files: readonly DesiredDeliveryFile[],
): string | undefined {
  const reasons = files.flatMap((file) => {
    const reason = fileDifference(observed.files.get(file.name), file)
    return reason === undefined ? [] : [`${file.path} ${reason}`]
  })
  if (reasons.length > 0) return reasons.join(', ')
  if (reloadWith === undefined) return undefined
  if (observed.reloaded !== checksumOf(files)) return 'reloadWith has not succeeded since the files changed'
  const isSameCommand = observed.reloadedWith === undefined || observed.reloadedWith === commandChecksum(reloadWith)
  return isSameCommand ? undefined : 'reloadWith has changed, and has not run yet'
}

function fileDifference(
  observed: DeliveredFile | undefined,
  { content, mode, owner }: DesiredDeliveryFile,
): string | undefined {
  if (observed === undefined) return 'missing'
  if (observed.sha256 !== content.sha256) return 'differs'
  if (observed.mode !== mode) return `mode 0${observed.mode.toString(8)} instead of 0${mode.toString(8)}`
  return observed.owner === owner || observed.uid === owner ? undefined : `owner ${observed.owner} instead of ${owner}`
}

function checksumOf(files: readonly FilePut[]): string {
  return bytesContent(Buffer.from(files.map(({ content }) => content.sha256).join('\n'))).sha256
}

function commandChecksum(words: readonly string[]): string {
  return bytesContent(Buffer.from(JSON.stringify(words))).sha256
}

/**
 * Refuses to replace a certificate that is not from one of our CAs. Otherwise a delivery to `/etc/kubernetes/pki` would
 * replace the CA of Kubernetes itself.
 */
function foreignFile(
  delivery: Delivery,
  observed: ObservedDelivery,
  store: PkiStore | undefined,
): DeployError | undefined {
  const { client, machine, directory } = delivery
  const isOurs = (installed: Certificate): boolean =>
    store !== undefined &&
    (store.knowsCa(installed) || store.authorities.some(({ certificate }) => signedBy(installed, certificate)))
  for (const [name, { certificates }] of observed.files) {
    const foreign = certificates.find((each) => !isOurs(each))
    if (foreign === undefined) continue
    return refusedError({
      host: machine.name,
      message: `${directory}/${name} does not belong to this cluster, and is not replaced`,
      tried: `deliver the certificate of ${client}`,
      answered: `it contains "${foreign.subject}", of a CA that is not in pki/`,
      next: `set another tls.clients.${client}.deliver.directory; or if no program needs the file, remove it`,
    })
  }
  return undefined
}

function notRead(
  { client, machine }: Delivery,
  { code, message, tried, answered, next, exitCode }: DeployError,
): DeployError {
  return new DeployError({
    host: machine.name,
    code,
    message: `the certificate of ${client} cannot be checked or delivered: ${message}`,
    tried,
    answered,
    exitCode,
    next: [...next, `if the machine is gone, remove it from tls.clients.${client}.deliver.to`],
  })
}

/** etcd is usually set up before its clients, so the first delivery waits for them instead of failing. */
function notInstalled(delivery: Delivery, lacks: NonNullable<ObservedDelivery['lacks']>): DeployError {
  const { client, machine, owner, reloadWith = [] } = delivery
  const missing = {
    owner: `user ${owner}`,
    program: `program ${reloadWith[0]}`,
    unit: `unit ${reloadedUnit(delivery)}`,
  }
  const [what, key] = lacks === 'owner' ? ['delivered', 'owner'] : ['reloaded', 'reloadWith']
  return new DeployError({
    host: machine.name,
    code: 'client-not-installed',
    message: `the certificate of ${client} cannot be ${what} yet: the ${missing[lacks]} does not exist`,
    next: [`install the client there, then: ${suggest`up`}`, `or correct tls.clients.${client}.deliver.${key}`],
  })
}

const install = shellFile(import.meta.url, './install-delivered.sh')
const recordCommand = shellFile(import.meta.url, './record-command.sh')

function changeOf(delivery: Delivery, files: readonly FilePut[], why: string): DeliveryChange {
  const { client, machine, directory, owner, reloadWith = [] } = delivery
  const seconds = Math.ceil(machine.timeouts.commandMs / 1000)
  const args = [
    directory,
    client,
    owner,
    checksumOf(files),
    commandChecksum(reloadWith),
    String(seconds),
    ...reloadWith,
  ]
  return {
    delivery,
    host: machine.name,
    what: `deliver the certificate of ${client}${reloadWith.length === 0 ? '' : ' and reload'}`,
    why,
    script: { text: install, args, files },
    // The script waits for its lock, and then for the reload.
    timeoutMs: 2 * seconds * 1000,
    predict: (observed) => observed,
    explain: (failure) => explain(delivery, failure),
  }
}

/** Exit statuses of install-delivered.sh. */
const reloadFailed = 70
const unknownOwner = 71
const noAccess = 72

function explain(delivery: Delivery, failure: { code: number; stderr: string }): ErrorFacts {
  const { client, machine, owner, reloadWith = [] } = delivery
  const facts = scriptFailure(machine.name, `deliver the certificate of ${client}`, failure)
  const next = (fix: string, key: string): string => `${fix}, or correct tls.clients.${client}.deliver.${key}`
  if (failure.code === unknownOwner)
    return {
      ...facts,
      message: `${facts.message}: the user ${owner} does not exist`,
      next: next('create the user', 'owner'),
    }
  if (failure.code === noAccess)
    return {
      ...facts,
      message: `${facts.message}: the user ${owner} may not enter ${delivery.directory}`,
      next: [
        next('let the user enter it and the directories above it', 'directory'),
        'if the program gets access in another way, set its numeric user ID as owner',
      ],
    }
  if (failure.code !== reloadFailed) return { ...facts, next: 'fix this error on the machine' }
  return {
    ...facts,
    message: `the certificate of ${client} is delivered, but reloadWith failed, so no further machine was reloaded`,
    tried: reloadWith.join(' '),
    next: next('fix this error on the machine', 'reloadWith'),
  }
}
