import { runScript } from '#engine/run-script.ts'
import { receivePiece } from '#transfer/download.ts'
import { inPieces, stallMs } from '#transfer/pieces.ts'
import { SourceFailed, type GrowingFile } from '#transfer/receive.ts'
import type { Download } from './download.ts'
import { damaged, saveFailed } from './failures.ts'
import { isKeptFolder, parseHeader, saveScript, saveTimeoutMs, type SnapshotHeader } from './save-script.ts'

/**
 * A snapshot that stays on its host until it is downloaded. The optional fields are filled in as the host reports them.
 */
export interface SnapshotOnHost {
  /** A random part of the name of its directory, `folder`. */
  token: string
  folder?: string
  /** Set when the snapshot is complete. */
  header?: SnapshotHeader
}

/**
 * Starts the script that saves a snapshot, and downloads the file in pieces while etcd is still writing it. Fills in
 * `kept` from the script's output.
 */
export async function saveAndFetch(request: Download, kept: SnapshotOnHost, local: GrowingFile): Promise<void> {
  const { host, sizeBytes } = request
  const failure = new AbortController()
  const signal = AbortSignal.any([request.signal, failure.signal])
  let writtenBytes = 0
  let isWritten = false
  // Resolved and replaced whenever the file grows, to wake up the download.
  let growth = Promise.withResolvers<void>()
  const noteSize = (bytes: number): void => {
    writtenBytes = Math.max(writtenBytes, bytes)
    growth.resolve()
    growth = Promise.withResolvers()
  }
  const saving = runScript(host, saveScript({ ...request, token: kept.token, stays: true }), {
    what: 'save a snapshot',
    signal,
    timeoutMs: 2 * saveTimeoutMs(sizeBytes) + stallMs,
    onProgress: noteSize,
    onLine(_, line) {
      const [, word, value = ''] = /^(folder|size) (.+)$/.exec(line) ?? []
      if (word === 'folder' && isKeptFolder(request.cluster, kept.token, value)) kept.folder = value
      if (word !== 'size') return
      isWritten = true
      noteSize(/^\d{1,15}$/.test(value) ? Number(value) : 0)
    },
  }).then((result) => {
    if (result.code !== 0) throw saveFailed(host, result)
    const header = parseHeader(result.stdout.trimEnd().split('\n').at(-1) ?? '')
    if (header === undefined) throw damaged(host, `its last line is not a header: ${result.stdout.slice(-200)}`)
    kept.header = header
  })
  // Avoid an unhandled rejection. The error is thrown where `saving` is awaited below.
  saving.catch(() => {})
  const hasMore = (offset: number): boolean => isWritten || writtenBytes > offset || kept.header !== undefined
  const available = async (offset: number): Promise<number> => {
    while (!hasMore(offset)) await Promise.race([growth.promise, saving])
    return writtenBytes
  }
  try {
    await fetchKept({ ...request, signal }, kept, local, available)
    await saving
  } catch (error) {
    // If etcd has failed, the save script has removed the file. Wait for the script, because its error names the real
    // cause.
    if (error instanceof SourceFailed) await saving
    failure.abort(error)
    throw error
  }
}

/**
 * Downloads what `local` still lacks of a snapshot on the host. If that file is still being written, `available` waits
 * until it has grown beyond an offset, and returns its size.
 */
export async function fetchKept(
  { host, signal, sizeBytes, onProgress }: Download,
  kept: SnapshotOnHost,
  local: GrowingFile,
  available?: (offset: number) => Promise<number>,
): Promise<void> {
  const total = kept.header?.sizeBytes ?? sizeBytes
  const write = (chunk: Uint8Array): void => {
    local.write(chunk)
    onProgress(Math.min(local.sizeBytes(), total), total)
  }
  const failed = (why: string): SourceFailed => damaged(host, why)
  await inPieces({ offset: local.sizeBytes(), sizeBytes: total, ...(available && { available }) }, (piece) => {
    const { folder = '' } = kept
    // Each piece updates the modification time of the directory `inUse`, to show that the snapshot is still needed.
    const source = { path: `${folder}/data`, inUse: folder, what: 'download the snapshot', signal, failed }
    return receivePiece(host, source, piece, write)
  })
}
