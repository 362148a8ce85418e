import { bytesContent } from '#desired/file.ts'
import type { DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import type { FilePut } from '#host/host.ts'

/** The file for `patch_database`, and its last two arguments. */
export function patchInput(path: string, { bytes, head, tailAt }: DatabasePatch): { file: FilePut; sizes: string[] } {
  const file = { path, mode: 0o600, owner: 'root', group: 'root', content: bytesContent(bytes) }
  return { file, sizes: [String(head.length), String(tailAt)] }
}
