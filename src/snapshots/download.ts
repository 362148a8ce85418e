import { randomBytes } from 'node:crypto'

import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { runScript } from '#engine/run-script.ts'
import type { OnProgress } from '#engine/task.ts'
import { snapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { Host } from '#host/host.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { largeBytes, stallMs } from '#transfer/pieces.ts'
import { receiveSnapshot, type GrowingFile, type Received } from '#transfer/receive.ts'
import { damaged, saveFailed } from './failures.ts'
import { partName } from './interrupted.ts'
import { fetchKept, saveAndFetch, type SnapshotOnHost } from './large.ts'
import { parseHeader, removeScript, saveScript, saveTimeoutMs } from './save-script.ts'

/** A downloaded snapshot whose checksum is verified. */
export interface SavedSnapshot {
  /** The absolute path. */
  file: string
  member: string
  /** The revision, if a tool on the host or the controller can read it. */
  revision: number | undefined
  sizeBytes: number
  sha256: string
  /** The error of etcd's tool, if that could not read the snapshot although its checksum is right. */
  notRead?: string
}

/**
 * A request to save a snapshot of one member into the local `file`. `sizeBytes` is the size of the member's database.
 */
export interface Download {
  cluster: Cluster
  signal: AbortSignal
  emit: Emit
  node: Node
  host: Host
  sizeBytes: number
  file: string
  onProgress: OnProgress
  /** The ID of the cluster, if a later run may resume this download. */
  resumableIn?: string | undefined
  /** The snapshot of an interrupted download, instead of a new one. */
  resumed?: SnapshotOnHost | undefined
}

/**
 * Lets a member's host save a snapshot, and downloads it. A small one is streamed by a single command. A large one
 * stays on the host in a directory named by a random token, and is fetched in pieces, so that a later run can resume.
 */
export async function download(request: Download): Promise<SavedSnapshot> {
  const { emit, signal, node, host, sizeBytes } = request
  const onHost = request.resumed ?? { token: randomBytes(8).toString('hex') }
  const received = await receive(request, onHost, request.resumed !== undefined || sizeBytes >= largeBytes)
  // The download has filled in `onHost.header`: the line in which the host's script reports the size and the revision
  // of the finished snapshot.
  const { notRead } = onHost.header ?? {}
  // If the host could not read the revision, read it here. A host that another tool has set up may have no etcdutl at
  // the path of etcd-deploy.
  const revision = onHost.header?.revision ?? (await snapshotToRestore(received.file, { signal })).revision
  const { file, ...rest } = received
  const saved = { file, member: node.name, revision, ...rest }
  if (notRead === undefined) return saved
  emit({
    type: 'warning',
    host: host.name,
    message: `the snapshot is complete, but may be damaged: etcd's snapshot status ${notRead}`,
    next: [`test it: ${suggest`snapshot test ${file}`}`],
  })
  return { ...saved, notRead }
}

async function receive(request: Download, onHost: SnapshotOnHost, isLarge: boolean): Promise<Received> {
  const { node, host, resumableIn, resumed } = request
  // The name of the partial local file, by which a later run finds it.
  const resumesAs = isLarge && resumableIn !== undefined ? partName(resumableIn, onHost.token, node.name) : undefined
  let staysOnHost = false
  // Called after an interruption. Only a complete snapshot, which has a header, can be resumed, and so stays on the
  // host.
  const canResume = (): boolean => (staysOnHost = onHost.header !== undefined)
  const fetch = resumed !== undefined ? fetchKept : isLarge ? saveAndFetch : saveAndStream
  try {
    const receiving = { ...request, resumesAs, canResume, damaged: (why: string) => damaged(host, why) }
    const received = await receiveSnapshot(receiving, async (local) => {
      await fetch(request, onHost, local)
      if (onHost.header?.sizeBytes !== local.sizeBytes())
        throw damaged(host, `${local.sizeBytes()} bytes arrived of ${onHost.header?.sizeBytes ?? 'an unknown number'}`)
    })
    if (isLarge) await removeOnHost(request, onHost)
    return received
  } catch (error) {
    if (!staysOnHost) await removeOnHost(request, onHost)
    throw error
  }
}

/** Saves and downloads a small snapshot with one script, which also deletes it from the host unless it is killed. */
async function saveAndStream(request: Download, onHost: SnapshotOnHost, local: GrowingFile): Promise<void> {
  const { host, signal, sizeBytes, onProgress } = request
  const split = headerSplitter((line) => {
    const header = parseHeader(line)
    if (header === undefined) throw damaged(host, `its first line is not a header: ${line.slice(0, 200)}`)
    onHost.header = header
  })
  const result = await runScript(host, saveScript({ ...request, token: onHost.token }), {
    what: 'save a snapshot',
    signal,
    timeoutMs: 2 * saveTimeoutMs(sizeBytes) + stallMs,
    stdoutTo: (chunk) => {
      const bytes = split(chunk)
      if (bytes.length === 0) return
      const announced = onHost.header?.sizeBytes ?? 0
      if (local.sizeBytes() + bytes.length > announced)
        throw damaged(host, `more than the announced ${announced} bytes arrived`)
      local.write(bytes)
      onProgress(local.sizeBytes(), announced)
    },
  })
  if (result.code !== 0) throw saveFailed(host, result)
}

/** Removes the snapshot from the host. A failure is ignored: the snapshot expires, or the next one removes it. */
async function removeOnHost({ cluster, host }: Download, { token }: SnapshotOnHost): Promise<void> {
  const options = { what: 'remove the snapshot from the host', signal: AbortSignal.timeout(5000), timeoutMs: 5000 }
  await runScript(host, removeScript(cluster, token), options).catch(() => {})
}

const longestHeaderBytes = 4096

/** Passes the first line to `onHeader`, and returns the bytes after it. */
function headerSplitter(onHeader: (line: string) => void): (chunk: Uint8Array) => Uint8Array {
  let buffered: Buffer | undefined = Buffer.alloc(0)
  return (chunk) => {
    if (buffered === undefined) return chunk
    buffered = Buffer.concat([buffered, chunk])
    const end = buffered.indexOf(0x0a)
    if (end === -1 && buffered.length <= longestHeaderBytes) return new Uint8Array()
    const rest = buffered.subarray(end + 1)
    onHeader(buffered.subarray(0, Math.max(0, end)).toString())
    buffered = undefined
    return rest
  }
}
