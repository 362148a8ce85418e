/** Keeps the last `limit` bytes of a stream as text. */
export interface Tail {
  add(chunk: Buffer): void
  text(): string
}

export function tail(limit: number): Tail {
  let kept: Buffer = Buffer.alloc(0)
  let isTruncated = false
  return {
    add(chunk) {
      kept = Buffer.concat([kept, chunk])
      if (kept.length <= limit) return
      kept = kept.subarray(kept.length - limit)
      isTruncated = true
    },
    text: () => (isTruncated ? `…${kept.toString()}` : kept.toString()),
  }
}
