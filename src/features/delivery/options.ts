import type { Cluster } from '#inventory/model.ts'
import { expandZones } from '#inventory/zones.ts'
import type { CommonOptions } from '#session/options.ts'

export interface DeliveryOptions extends CommonOptions {
  /** Machines, separated by commas, whose failure does not hold up the operation. */
  allowUndelivered?: string
}

/** Which problems fail the command; the others are warnings. `failures`: all except machines that do not answer. */
export type FailsOn = 'all' | 'failures' | 'nothing'

/** A zone stands for those of its nodes that get a certificate. */
export function excusedMachines({ nodes, deliveries }: Cluster, { allowUndelivered }: DeliveryOptions): string[] {
  const receivers = nodes.filter(({ name }) => deliveries?.some(({ machine }) => machine.name === name))
  const words = allowUndelivered?.split(',').map((name) => name.trim()) ?? []
  const isMachine = (word: string): boolean => deliveries?.some(({ machine }) => machine.name === word) === true
  return words.flatMap((word) => (isMachine(word) ? word : expandZones(receivers, [word])))
}
