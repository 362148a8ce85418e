import type { Inventory } from '../define.ts'
import { pathText } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'

type Path = (string | number)[]

/** Warns of implausible timeouts that have no unit. Other tools count them in seconds. */
export function timeoutWarnings({ ssh, nodes = {}, tls }: Partly<Inventory>): string[] {
  return [
    ...inSeconds(['ssh', 'timeouts'], ssh?.timeouts),
    ...Object.entries(nodes).flatMap(([name, node]) =>
      inSeconds(['nodes', name, 'ssh', 'timeouts'], node?.ssh?.timeouts),
    ),
    ...inSeconds(['tls', 'signer'], { timeout: tls?.signer?.timeout }),
    ...Object.entries(tls?.clients ?? {}).flatMap(([name, client]) =>
      (client?.deliver?.to ?? []).flatMap((machine, index) =>
        typeof machine === 'object'
          ? inSeconds(['tls', 'clients', name, 'deliver', 'to', index, 'timeouts'], machine.timeouts)
          : [],
      ),
    ),
  ]
}

function inSeconds(path: Path, timeouts: Record<string, unknown> = {}): string[] {
  return Object.entries(timeouts).flatMap(([key, value]) =>
    typeof value === 'number' && looksLikeSeconds(key, value)
      ? [`${pathText([...path, key])}: ${value} means ${value} ms: add a unit, as in '${value}s'`]
      : [],
  )
}

/** Whether a number of milliseconds is implausibly small for this timeout, or is a whole number of hours in seconds. */
function looksLikeSeconds(key: string, count: number): boolean {
  const isWholeHours = count % 3600 === 0 && count % 1000 !== 0
  return isWholeHours || count < (key === 'command' || key === 'start' ? 10_000 : 1000)
}
