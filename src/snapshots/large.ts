import { runScript } from '#engine/run-script.ts'
import { receivePiece } from '#transfer/download.ts'
import { inPieces, stallMs } from '#transfer/pieces.ts'
import { SourceFailed, type GrowingFile } from '#transfer/receive.ts'
import type { Download } from './download.ts'
import { damaged, saveFailed } from './failures.ts'
import { isKeptFolder, parseHeader, saveScript, saveTimeoutMs, type SnapshotHeader } from './save-script.ts'

/** A snapshot that stays on its host for the download. Its facts become known one after the other. */
export interface Kept {
  token: string
  folder?: string
  /** Set when the snapshot is complete. */
  header?: SnapshotHeader
}

/** Downloads the snapshot in pieces while etcd is still writing it, and fills in `kept`. */
export async function saveAndFetch(request: Download, kept: Kept, local: GrowingFile): Promise<void> {
  const { host, sizeBytes } = request
  const failure = new AbortController()
  const signal = AbortSignal.any([request.signal, failure.signal])
  let [writtenBytes, isWritten] = [0, false]
  let news = Promise.withResolvers<void>()
  const grown = (bytes: number): void => {
    writtenBytes = Math.max(writtenBytes, bytes)
    news.resolve()
    news = Promise.withResolvers()
  }
  const saving = runScript(host, saveScript({ ...request, token: kept.token, stays: true }), {
    what: 'save a snapshot',
    signal,
    timeoutMs: 2 * saveTimeoutMs(sizeBytes) + stallMs,
    onProgress: grown,
    onLine(_, line) {
      const [, word, value = ''] = /^(folder|size) (.+)$/.exec(line) ?? []
      if (word === 'folder' && isKeptFolder(request.cluster, kept.token, value)) kept.folder = value
      if (word !== 'size') return
      isWritten = true
      grown(/^\d{1,15}$/.test(value) ? Number(value) : 0)
    },
  }).then((result) => {
    if (result.code !== 0) throw saveFailed(host, result)
    const header = parseHeader(result.stdout.trimEnd().split('\n').at(-1) ?? '')
    if (header === undefined) throw damaged(host, `its last line is not a header: ${result.stdout.slice(-200)}`)
    kept.header = header
  })
  saving.catch(() => {})
  const hasMore = (offset: number): boolean => isWritten || writtenBytes > offset || kept.header !== undefined
  const available = async (offset: number): Promise<number> => {
    while (!hasMore(offset)) await Promise.race([news.promise, saving])
    return writtenBytes
  }
  try {
    await fetchKept({ ...request, signal }, kept, local, available)
    await saving
  } catch (error) {
    // If etcd fails, the script removes the file, and knows the reason.
    if (error instanceof SourceFailed) await saving
    failure.abort(error)
    throw error
  }
}

export async function fetchKept(
  { host, signal, sizeBytes, onProgress }: Download,
  kept: Kept,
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
    const source = { path: `${folder}/data`, inUse: folder, what: 'download the snapshot', signal, failed }
    return receivePiece(host, source, piece, write)
  })
}
