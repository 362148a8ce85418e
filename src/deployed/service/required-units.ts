import { basename } from 'node:path/posix'

import type { Cluster } from '#inventory/model.ts'
import { featureFiles } from '../feature-files.ts'

/**
 * Returns the units in `service.dropIn` that a host must have, or else systemd does not start the member. An empty
 * `Requires=` removes none of them, as systemd cannot reset dependencies.
 */
export function requiredUnits(cluster: Cluster): string[] {
  const named = cluster.service.dropIn.flatMap(
    (line) => /^(?:Requires|Requisite|BindsTo)=(.*)/.exec(line)?.[1]?.split(/\s+/) ?? [],
  )
  if (named.length === 0) return []
  const installed = featureFiles()
    .flatMap((files) => files.list(cluster))
    .flatMap((file) => (file.kind === 'text' && file.isDesired ? basename(file.path) : []))
  const managedUnits = new Set([`${cluster.service.name}.service`, ...installed])
  return [...new Set(named)].filter((unit) => plainName.test(unit) && !managedUnits.has(unit))
}

/**
 * Matches the unit names whose existence can be checked. systemd ignores invalid names, creates devices and slices on
 * demand, and expands specifiers and templates in a way that `systemctl` cannot reproduce.
 */
const plainName = /^[\w:.\\-]+(@[\w:.\\@-]+)?\.(service|socket|target|mount|automount|swap|timer|path|scope)$/
