import type { CommonOptions } from '#session/options.ts'

export interface DeliveryOptions extends CommonOptions {
  /** Machines, separated by commas, whose failure does not hold up the operation. */
  allowUndelivered?: string
}

/** Which problems fail the command; the others are warnings. `failures`: all except machines that do not answer. */
export type FailsOn = 'all' | 'failures' | 'nothing'

export function excusedMachines({ allowUndelivered }: DeliveryOptions): string[] {
  return allowUndelivered?.split(',').map((name) => name.trim()) ?? []
}
