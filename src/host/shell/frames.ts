/** Receives a script's stdout: the output of its blocks, and between them marks, lines that begin with the nonce. */
export interface Frames {
  data(bytes: Buffer): void
  mark(words: string[]): void
}

/**
 * Splits stdout at the nonce, wherever the chunks end. A mark needs no newline before it, so a block's output stays
 * exact and is passed on without delay.
 */
export function frameParser(nonce: string, frames: Frames): (chunk: Buffer) => void {
  const start = Buffer.from(`${nonce} `)
  let pending: Buffer = Buffer.alloc(0)
  return (chunk) => {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk])
    while (pending.length > 0) {
      const at = pending.indexOf(start)
      if (at === -1) {
        const heldBackBytes = overlap(pending, start)
        const dataBytes = pending.length - heldBackBytes
        if (dataBytes > 0) frames.data(pending.subarray(0, dataBytes))
        pending = pending.subarray(dataBytes)
        return
      }
      if (at > 0) frames.data(pending.subarray(0, at))
      pending = pending.subarray(at)
      const end = pending.indexOf(0x0a)
      if (end === -1) {
        if (pending.length > markLimitBytes) throw new EndlessMark()
        return
      }
      const words = pending.subarray(start.length, end).toString().split(' ')
      pending = pending.subarray(end + 1)
      frames.mark(words)
    }
  }
}

export class EndlessMark extends Error {}

/** Without this limit, a malicious host could fill the controller's memory with one line. */
const markLimitBytes = 64 * 1024

/** Returns how many bytes at the end of `bytes` may be the beginning of `start`. */
function overlap(bytes: Buffer, start: Buffer): number {
  for (let length = Math.min(bytes.length, start.length - 1); length > 0; length--) {
    if (bytes.subarray(bytes.length - length).equals(start.subarray(0, length))) return length
  }
  return 0
}
