import { KeyMap } from '../kv/key-map.ts'

/** Counts the keys that exist after all revisions. */
export interface LiveKeys {
  put(key: Buffer): void
  remove(key: Buffer): void
  /** Undefined if there were too many keys to keep in memory. */
  count(): number | undefined
}

/** The limit is far above what etcd is designed for. So many keys need about 300 MB of memory. */
const maxKeys = 3_000_000
const maxBytes = 256 * 1024 * 1024

export function liveKeys(limits: { keys: number; bytes: number } = { keys: maxKeys, bytes: maxBytes }): LiveKeys {
  let keys: KeyMap | undefined = new KeyMap()
  let bytes = 0
  return {
    put(key) {
      if (keys === undefined) return
      const countBefore = keys.size
      keys.set(key, 0)
      bytes += (keys.size - countBefore) * key.length
      if (keys.size > limits.keys || bytes > limits.bytes) keys = undefined
    },
    remove(key) {
      if (keys?.has(key) !== true) return
      keys.delete(key)
      bytes -= key.length
    },
    count: () => keys?.size,
  }
}
