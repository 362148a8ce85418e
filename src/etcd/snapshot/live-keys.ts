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
  let keys: Set<string> | undefined = new Set()
  let bytes = 0
  return {
    put(key) {
      if (keys === undefined) return
      const name = key.toString('latin1')
      if (keys.has(name)) return
      keys.add(name)
      bytes += key.length
      if (keys.size > limits.keys || bytes > limits.bytes) keys = undefined
    },
    remove(key) {
      if (keys?.delete(key.toString('latin1')) === true) bytes -= key.length
    },
    count: () => keys?.size,
  }
}
