type Unit = 'B' | `${'K' | 'M' | 'G' | 'T'}${'iB' | 'i' | 'B'}` | 'kB'
/** A number of bytes, or one with a unit: `8GiB` and `8Gi` are 8 × 2³⁰, `8GB` is 8 × 10⁹. */
export type Bytes = number | `${number}${Unit}` | `${number} ${Unit}`

/**
 * Converts `8GiB`, `512 MB` or `1500000` to whole bytes. Returns undefined for other text, also for `8G`, which is
 * binary in systemd and decimal in Kubernetes.
 */
export function byteCount(text: string): number | undefined {
  const [, amount, prefix, suffix = ''] = /^(\d+(?:\.\d+)?)\s*(?:([kmgt])(ib?|b)|b|bytes?)?$/i.exec(text.trim()) ?? []
  const base = /^i/i.test(suffix) ? 1024 : 1000
  const bytes =
    prefix === undefined
      ? Number(amount)
      : Math.round(Number(amount) * base ** ('kmgt'.indexOf(prefix.toLowerCase()) + 1))
  return Number.isSafeInteger(bytes) ? bytes : undefined
}
