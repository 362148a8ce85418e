/** Certificates are backdated by five minutes, so that hosts with a slightly slow clock accept them. */
export function backdated(nowMs: number): Date {
  return new Date(nowMs - 5 * 60_000)
}
