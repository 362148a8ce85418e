import { randomBytes } from 'node:crypto'

import type { Emit } from '../../engine/events.ts'
import { DeployError } from '../../base/errors.ts'
import { runScript } from '../../engine/run-script.ts'
import { snapshotToRestore } from '../../etcd/snapshot/snapshot-status.ts'
import { snapshotSummer } from '../../etcd/snapshot/snapshot-sum.ts'
import type { Host } from '../../host/host.ts'
import type { Cluster, Node } from '../../inventory/model.ts'
import { createSnapshotFile } from './local-file.ts'
import { exitNoSpace, parseHeader, removeScript, saveScript, type SnapshotHeader } from './save-script.ts'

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
  emit?: Emit
  node: Node
  host: Host
  sizeBytes: number
  file: string
  onProgress(done: number, total: number): void
}

/** The longest pause after the first byte, so that a dead network does not block the run for hours. */
const stallMs = 60_000
/** The slowest expected disk of a host. */
const saveBytesPerMs = 2000
const longestMs = 24 * 3_600_000

export async function download(request: Download): Promise<SavedSnapshot> {
  const { cluster, node, host, sizeBytes, file, onProgress } = request
  const token = randomBytes(8).toString('hex')
  const saveTimeoutMs = 60_000 + sizeBytes / saveBytesPerMs
  const local = createSnapshotFile(file)
  const stalled = stallWatch(host.name, 2 * saveTimeoutMs)
  const sum = snapshotSummer()
  let header: SnapshotHeader | undefined
  const split = headerSplitter((line) => {
    header = parseHeader(line)
    if (header === undefined) throw unreadable(host, `its first line is not a header: ${line.slice(0, 200)}`)
  })
  try {
    const result = await runScript(host, saveScript({ cluster, node, sizeBytes, saveTimeoutMs, token }), {
      what: 'save a snapshot',
      signal: AbortSignal.any([request.signal, stalled.signal]),
      timeoutMs: longestMs,
      stdoutTo: (chunk) => {
        stalled.alive()
        const bytes = split(chunk)
        if (bytes.length === 0) return
        local.write(bytes)
        sum.add(bytes)
        onProgress(sum.sizeBytes(), header?.sizeBytes ?? 0)
      },
    })
    if (result.code !== 0) throw saveFailed(host, result.code, result.stderr)
    if (header === undefined || header.sizeBytes !== sum.sizeBytes())
      throw unreadable(host, `${sum.sizeBytes()} bytes arrived of ${header?.sizeBytes ?? 'an unknown number'}`)
    const checked = sum.end()
    if ('broken' in checked) throw unreadable(host, checked.broken)
    local.keep()
    const { notRead } = header
    // The host of a member that another tool has set up may have no etcdutl at our path.
    const revision = header.revision ?? snapshotToRestore(local.path, {}).revision
    const saved = { file: local.path, member: node.name, revision, sizeBytes: sum.sizeBytes(), sha256: checked.sha256 }
    if (notRead === undefined) return saved
    request.emit?.({
      type: 'warning',
      host: host.name,
      message: `the snapshot is complete, but may be damaged: etcd's snapshot status ${notRead}`,
      next: [`test it: etcd-deploy snapshot test ${local.path}`],
    })
    return { ...saved, notRead }
  } catch (error) {
    local.discard()
    await removeOnHost(cluster, host, token)
    throw error
  } finally {
    stalled.stop()
  }
}

/** The script removes its own directory, unless it was killed. */
async function removeOnHost(cluster: Cluster, host: Host, token: string): Promise<void> {
  const options = { what: 'remove the snapshot from the host', signal: AbortSignal.timeout(5000), timeoutMs: 5000 }
  await runScript(host, removeScript(cluster, token), options).catch(() => {})
}

function stallWatch(host: string, firstMs: number): { signal: AbortSignal; alive(): void; stop(): void } {
  const controller = new AbortController()
  const late = (): void =>
    controller.abort(
      new DeployError({
        message: 'the download of the snapshot has stalled',
        host,
        tried: 'receive the snapshot',
        next: 'check the network to the host and its load, then try again',
      }),
    )
  let timer = setTimeout(late, firstMs)
  return {
    signal: controller.signal,
    alive() {
      clearTimeout(timer)
      timer = setTimeout(late, stallMs)
    },
    stop: () => clearTimeout(timer),
  }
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

function saveFailed(host: Host, code: number, stderr: string): DeployError {
  const full = code === exitNoSpace
  return new DeployError({
    message: full ? 'this host has no space for a snapshot' : 'etcd could not save a snapshot',
    host: host.name,
    tried: 'etcdctl snapshot save',
    answered: stderr.trim() === '' ? `exit status ${code}` : stderr,
    next: full
      ? 'free space on the file system of /var/lib/etcd-deploy on this host'
      : 'check the members: etcd-deploy status',
  })
}

function unreadable(host: Host, why: string): DeployError {
  return new DeployError({
    message: `the snapshot is damaged: ${why}`,
    host: host.name,
    tried: 'check the downloaded snapshot',
    next: 'no file was saved; try again, and if it fails again, check the disk of this host',
  })
}
