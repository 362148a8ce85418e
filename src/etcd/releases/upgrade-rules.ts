import { suggest } from '#base/suggest.ts'
import { atLeast, isUnknownRelease, minorSeries, sameSeries } from './versions.ts'

/**
 * Returns why a cluster cannot go directly from one release to the other, or undefined if it can. `snapshot` is a file
 * that the lower release has saved, for the advice to restore it.
 */
export function refuseStep(
  from: string,
  to: string,
  snapshot = 'FILE',
): { message: string; next: string[] } | undefined {
  const fromMinor = minorOf(from)
  const toMinor = minorOf(to)
  const stay = `to keep ${from}: set version: '${from}' in the inventory`
  const restore = `or restore the snapshot from before the upgrade, without all writes since then: set version: '${to}' in the inventory, then ${suggest`snapshot restore --replace ${snapshot}`}`
  // Refuse to leave an unknown minor version, because each has needed its own preparation. For example, the preparation
  // for 3.7 waits for `.snap` files, which 3.8 no longer writes.
  if (toMinor !== fromMinor && isUnknownRelease(from))
    return {
      message: `this etcd-deploy does not know etcd ${minorSeries(from)}, so it cannot prepare its members for ${minorSeries(to)}`,
      next: ['use a newer release of etcd-deploy', stay, ...(toMinor < fromMinor ? [restore] : [])],
    }
  if (toMinor < fromMinor && !atLeast(to, '3.5'))
    return {
      message: `etcd-deploy cannot downgrade ${from} to ${to}: a running cluster can only go back to 3.5 or newer`,
      next: [stay, restore],
    }
  // Stops are the releases that the cluster must run in between.
  const stops = stopsBetween(from, to)
  if (stops.length === 0) return undefined
  const verb = toMinor < fromMinor ? 'downgrade' : 'upgrade'
  const route = stops.map((stop, index) => {
    // A stop is either an exact release, such as 3.5.32, or a whole minor version, such as 3.5.
    const step =
      stop !== minorSeries(stop)
        ? `${stop} or newer: ${suggest`upgrade ${stop}`}`
        : `a release of ${stop}: ${suggest`upgrade RELEASE`}`
    return `${index === 0 ? 'first' : 'then'} ${verb} to ${step}`
  })
  return {
    message:
      Math.abs(toMinor - fromMinor) > 1
        ? `from ${from} to ${to} is more than one minor release, but etcd supports only one at a time`
        : `etcd ${from} has bugs that affect the upgrade to ${minorSeries(to)}; ${stops[0]} fixes them`,
    next: [...route, `then: ${suggest`upgrade ${to}`}`, stay],
  }
}

/** The releases that a cluster must run on its way, or their minor versions if any release will do. */
function stopsBetween(from: string, to: string): string[] {
  const fromMinor = minorOf(from)
  const toMinor = minorOf(to)
  const step = Math.sign(toMinor - fromMinor)
  const minors = Array.from({ length: Math.abs(toMinor - fromMinor) }, (_, index) => fromMinor + index * step)
  return minors.flatMap((minor) => {
    const minRelease = step > 0 ? minReleaseBefore[`3.${minor + 1}`] : undefined
    if (minor !== fromMinor) return minRelease ?? `3.${minor}`
    // The cluster runs this minor version already, so it needs a stop only if its patch release is too old.
    return minRelease === undefined || atLeast(from, minRelease) ? [] : minRelease
  })
}

/** Whether the change needs `etcdctl downgrade`, which exists from 3.6 on. */
export function needsDowngrade(from: string, to: string): boolean {
  return minorOf(to) < minorOf(from) && atLeast(from, '3.6')
}

/**
 * Whether the log of a member may contain entries that the next minor version cannot read: 3.6 panics on v2 entries,
 * 3.7 on those from 3.5. After a later Raft snapshot, the new version no longer reads them.
 */
export function needsFreshSnapshots(from: string, to: string): boolean {
  return !sameSeries(from, to) && atLeast(to, from) && atLeast(from, '3.5')
}

/** For each minor version, the oldest release from which etcd's guides allow the upgrade to it. */
const minReleaseBefore: Readonly<Record<string, string>> = { '3.6': '3.5.32', '3.7': '3.6.11' }

function minorOf(version: string): number {
  return Number(minorSeries(version).split('.')[1])
}
