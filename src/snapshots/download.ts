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
import { fetchKept, saveAndFetch, type Kept } from './large.ts'
import { parseHeader, removeScript, saveScript, saveTimeoutMs } from './save-script.ts'

export interface SavedSnapshot {
  /** The absolute path. */
  file: string
  member: string
  /** The revision, if a tool on the host or the controller can read it. */
  revision: number | undefined
  sizeBytes: number
  sha256: string
  /** Set if etcd's tool could not read the snapshot, although its checksum is right. */
  notRead?: string
}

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
  resumed?: Kept | undefined
}

export async function download(request: Download): Promise<SavedSnapshot> {
  const { emit, signal, node, host, sizeBytes } = request
  const kept = request.resumed ?? { token: randomBytes(8).toString('hex') }
  const received = await receive(request, kept, request.resumed !== undefined || sizeBytes >= largeBytes)
  const { notRead } = kept.header ?? {}
  // The host of a member that another tool has set up may have no etcdutl at our path.
  const revision = kept.header?.revision ?? (await snapshotToRestore(received.file, { signal })).revision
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

async function receive(request: Download, kept: Kept, isLarge: boolean): Promise<Received> {
  const { node, host, resumableIn, resumed } = request
  const resumesAs = isLarge && resumableIn !== undefined ? partName(resumableIn, kept.token, node.name) : undefined
  let staysOnHost = false
  const canResume = (): boolean => (staysOnHost = kept.header !== undefined)
  const fetch = resumed !== undefined ? fetchKept : isLarge ? saveAndFetch : saveAndPrint
  try {
    const receiving = { ...request, resumesAs, canResume, damaged: (why: string) => damaged(host, why) }
    const received = await receiveSnapshot(receiving, async (local) => {
      await fetch(request, kept, local)
      if (kept.header?.sizeBytes !== local.sizeBytes())
        throw damaged(host, `${local.sizeBytes()} bytes arrived of ${kept.header?.sizeBytes ?? 'an unknown number'}`)
    })
    if (isLarge) await removeOnHost(request, kept)
    return received
  } catch (error) {
    if (!staysOnHost) await removeOnHost(request, kept)
    throw error
  }
}

/** A small snapshot needs only one command, which removes it from the host unless it is killed. */
async function saveAndPrint(request: Download, kept: Kept, local: GrowingFile): Promise<void> {
  const { host, signal, sizeBytes, onProgress } = request
  const split = headerSplitter((line) => {
    const header = parseHeader(line)
    if (header === undefined) throw damaged(host, `its first line is not a header: ${line.slice(0, 200)}`)
    kept.header = header
  })
  const result = await runScript(host, saveScript({ ...request, token: kept.token }), {
    what: 'save a snapshot',
    signal,
    timeoutMs: 2 * saveTimeoutMs(sizeBytes) + stallMs,
    stdoutTo: (chunk) => {
      const bytes = split(chunk)
      if (bytes.length === 0) return
      const announced = kept.header?.sizeBytes ?? 0
      if (local.sizeBytes() + bytes.length > announced)
        throw damaged(host, `more than the announced ${announced} bytes arrived`)
      local.write(bytes)
      onProgress(local.sizeBytes(), announced)
    },
  })
  if (result.code !== 0) throw saveFailed(host, result)
}

/** If this fails, the snapshot expires, or the next one removes it. */
async function removeOnHost({ cluster, host }: Download, { token }: Kept): Promise<void> {
  const options = { what: 'remove the snapshot from the host', signal: AbortSignal.timeout(5000), timeoutMs: 5000 }
  await runScript(host, removeScript(cluster, token), options).catch(() => {})
}

const longestHeaderBytes = 4096

/** Passes the first line to `onHeader`, and returns the bytes after it. */
function headerSplitter(onHeader: (line: string) => void): (chunk: Uint8Array) => Uint8Array {
  let before: Buffer | undefined = Buffer.alloc(0)
  return (chunk) => {
    if (before === undefined) return chunk
    before = Buffer.concat([before, chunk])
    const end = before.indexOf(0x0a)
    if (end === -1 && before.length <= longestHeaderBytes) return new Uint8Array()
    const rest = before.subarray(end + 1)
    onHeader(before.subarray(0, Math.max(0, end)).toString())
    before = undefined
    return rest
  }
}
