import { hasBlake2b } from '#base/algorithms.ts'
import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { task, type OnProgress } from '#engine/task.ts'
import { knownFacts } from '#etcd/snapshot/known-facts.ts'
import { runJob } from '#etcd/snapshot/run-job.ts'
import { withSnapshotFile, type OpenFile } from '#etcd/snapshot/snapshot-file.ts'
import type { Fence, Host, RunOptions, Script } from '#host/host.ts'
import { bytesText } from '#ui/units.ts'
import type { Transfer } from './download.ts'
import { framesOf, hasSum, readRange } from './frames.ts'
import { inPieces, stallMs } from './pieces.ts'

export interface LocalSnapshot {
  file: string
  sizeBytes: number
  sha256: string
}

/**
 * Copies a snapshot into a directory of a host that only root can write to, unless the host has it. Returns its path
 * there. An interrupted upload resumes. The caller removes the directory.
 */
export async function uploadSnapshot(
  { emit, signal, fence }: Transfer & { fence?: Fence | undefined },
  host: Host,
  { file, sizeBytes, sha256 }: LocalSnapshot,
  directory: string,
): Promise<string> {
  const path = `${directory}/upload-${sha256.slice(0, 32)}.db`
  const what = `upload the snapshot to ${host.name}`
  const run = async (script: Script, more: Partial<RunOptions> = {}): Promise<string> => {
    const result = await runScript(host, script, { what, signal, timeoutMs: stallMs, ...(fence && { fence }), ...more })
    if (result.code !== 0) throw new DeployError(scriptFailure(host.name, what, result))
    return result.stdout.trim()
  }
  const send = async ({ descriptor }: OpenFile, onProgress: OnProgress): Promise<void> => {
    const longMs = stallMs + timeForSize(sizeBytes)
    const remoteState = await run(
      { text: beginUpload, args: [path, String(sizeBytes), hasBlake2b() ? 'b2sum' : ''] },
      { timeoutMs: longMs },
    )
    if (remoteState === 'complete') return
    // Check that the local file still has the expected checksum, because the pieces are verified only against that
    // file.
    const known = knownFacts(descriptor)
    if ((known.sum ??= await runJob('sum', { descriptor, sizeBytes }, { signal })).sha256 !== sha256)
      throw changed(file)
    // The host answers with its checksum program, and the size and the checksum of what an earlier upload has left.
    const [name, arrived, remoteSum] = remoteState.split(' ')
    const program = name === 'b2sum' ? name : 'sha256sum'
    const algorithm = program === 'b2sum' ? 'blake2b512' : 'sha256'
    const length = Math.min(Number(arrived) || 0, sizeBytes)
    const isIntact = length > 0 && (await hasSum(readRange(file, { offset: 0, length }, algorithm), remoteSum, signal))
    // The last piece gives the file its name, so at least one byte must be left.
    const offset = isIntact ? Math.min(length, sizeBytes - 1) : 0
    if (offset > 0) emit({ type: 'note', message: `resuming the upload after ${bytesText(offset)}` })
    await inPieces({ offset, sizeBytes }, async (piece) => {
      const args = [path, ...[piece.offset, piece.length, sizeBytes].map(String), piece.isPacked ? 'yes' : '', program]
      const source = readRange(file, piece, algorithm, (done) => onProgress(done, sizeBytes))
      const isLast = piece.offset + piece.length === sizeBytes
      const digest = (): string => {
        // The cache returns another object once the file has been modified.
        if (knownFacts(descriptor) !== known) throw changed(file)
        return source.digest()
      }
      const input = framesOf(piece, { ...source, digest })
      // `changes: false` skips the sync after each piece: the last piece syncs the whole file, and a resumed run
      // verifies the part that has arrived.
      await run({ text: takePiece, args, changes: false }, { input, timeoutMs: isLast ? longMs : stallMs })
    })
  }
  await task(emit, { id: `upload-${host.name}`, what, host: host.name }, (onProgress) =>
    withSnapshotFile(file, (open) => send(open, onProgress)),
  )
  return path
}

function changed(file: string): DeployError {
  return new DeployError({ message: `${file} has changed since it was verified`, next: 'run the same command again' })
}

const beginUpload = shellFile(import.meta.url, './begin-upload.sh')

const takePiece = shellFile(import.meta.url, './take-piece.sh')
