import { exitCode, type ExitCode } from '#base/errors.ts'
import { snapshotStatus, type SnapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { toExitCode } from '#session/print-error.ts'
import { whileReading } from '#snapshots/reading.ts'
import { cleanLine } from '#ui/text.ts'
import { bytesText, countText } from '#ui/units.ts'

export interface SnapshotStatusOptions {
  json?: true
  skipHashCheck?: true
}

/** The output of `snapshot status --json`. */
export interface SnapshotStatusJson extends Omit<SnapshotStatus, 'hash'> {
  v: 1
  type: 'snapshot-status'
  /** CRC-32C of all buckets, keys and values, hexadecimal. */
  hash: string
}

/** Verifies a local snapshot, without connecting to hosts. */
export function printSnapshotStatus(file: string, options: SnapshotStatusOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const status = await whileReading(file, (onProgress) => snapshotStatus(file, { ...options, onProgress }))
    const json: SnapshotStatusJson = { v: 1, type: 'snapshot-status', ...status, hash: hexOf(status.hash) }
    process.stdout.write(`${options.json === true ? JSON.stringify(json) : text(status)}\n`)
    return exitCode.done
  })
}

function text(status: SnapshotStatus): string {
  const { file, isProven, revision, totalKeys, records, sizeBytes, hash, clusterVersion, sha256 } = status
  const facts = [
    isProven ? 'valid' : 'not verified, because it has no checksum',
    `revision ${revision}`,
    `${totalKeys === null ? 'too many keys to count' : countText(totalKeys, 'key')} (${countText(records, 'record')})`,
    `${bytesText(sizeBytes)} (${sizeBytes} bytes)`,
    `hash ${hexOf(hash)}`,
    ...(clusterVersion === null ? [] : [`cluster version ${clusterVersion}`]),
  ]
  return `${cleanLine(file)}: ${facts.join(', ')}\nSHA-256 ${sha256}`
}

/** Formats the hash like etcdutl. */
function hexOf(hash: number): string {
  return hash.toString(16)
}
