import { quote } from '#base/quote.ts'
import { suggest } from '#base/suggest.ts'
import { requiredUnits } from '#deployed/service/required-units.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { mountPointOf } from '#observe/disk/mount-options.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'

/** A member keeps running without a unit that it requires, so the mistake would only show at its next start. */
export function requiredUnitProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const hosts = reachedHosts(observed)
  const hasStopped = hosts.some(([, { formed, process }]) => formed !== undefined && process === undefined)
  return requiredUnits(cluster).flatMap((unit) =>
    hosts.flatMap(([host, { unloadedUnits, fstab }]) => {
      const state = unloadedUnits?.get(unit)
      // systemd reads a new line of /etc/fstab at the reload that precedes the member's start.
      if (state === undefined || (state === 'not-found' && fstab.includes(mountPointOf(unit) ?? ''))) return []
      return refusalOn(host, {
        code: 'required-unit-missing',
        message: `service.dropIn requires ${unit}, which ${state === 'masked' ? 'is masked' : 'does not exist'}, so systemd would not start the member`,
        tried: `systemctl show -p LoadState ${quote(unit)}`,
        answered: `LoadState=${state}`,
        next: [
          state === 'masked'
            ? `run on the host: systemctl unmask ${quote(unit)}`
            : `install ${unit} on the host, then run there: systemctl daemon-reload`,
          'or remove it from service.dropIn; if only some hosts have it, use Wants= and After=',
          ...(hasStopped ? [`to start stopped members with their present unit meanwhile: ${suggest`start`}`] : []),
        ],
      })
    }),
  )
}
