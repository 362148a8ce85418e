import type { Probe, ProbeOutput } from '#engine/playbook.ts'
import type { HostCluster } from '#inventory/model.ts'
import type { ReachedHost } from '../state.ts'

/** A probe that only some commands run. Its file uses `declare module` to add the parsed field to `ReachedHost`. */
export interface ParsedProbe extends Probe {
  parse?(output: ProbeOutput): Partial<ReachedHost>
}

/** Creates the probe of one host. */
export type ProbeOf = (cluster: HostCluster) => ParsedProbe

export function readMore(
  outputs: Readonly<Record<string, ProbeOutput>>,
  probes: readonly ParsedProbe[],
): Partial<ReachedHost> {
  const fields: Partial<ReachedHost> = {}
  for (const { name, parse } of probes) {
    const output = outputs[name]
    if (output !== undefined) Object.assign(fields, parse?.(output))
  }
  return fields
}
