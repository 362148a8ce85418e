import { DeployError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { advisoriesOf } from '#etcd/releases/advisories.ts'
import { compareVersions, sameSeries } from '#etcd/releases/versions.ts'
import type { Auth } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { lockoutProblems } from './lockouts.ts'

/** Warns once about each desired or running release that has advisories. */
export function releaseProblems(
  desired: string,
  observed: ObservedState = { hosts: new Map() },
  auth?: Auth,
): Problem[] {
  const running = reachedHosts(observed).flatMap(([, { etcd }]) => etcd?.status?.version ?? [])
  return [...new Set([desired, ...running])].flatMap((version) => knownBugs(version, auth))
}

function knownBugs(version: string, auth: Auth | undefined): Problem[] {
  const advisories = advisoriesOf(version)
  const fixed = advisories
    .map(({ fixedIn }) => fixedIn)
    .toSorted(compareVersions)
    .at(-1)
  if (fixed === undefined) return []
  const upgradeAdvice = sameSeries(fixed, version)
    ? suggest`upgrade ${fixed}`
    : `${manual('docs/upgrades.md')} has the steps`
  const error = new DeployError({
    code: 'known-bugs',
    message: `etcd ${version} has known bugs that endanger data or security`,
    next: [
      ...advisories.map(({ id, text, fixedIn }) => `${id}: ${text} (fixed in ${fixedIn})`),
      `use ${fixed} or newer; for a running cluster: ${upgradeAdvice}`,
      ...lockoutProblems(auth, version, fixed).flatMap((each) => [`but ${each.error.message}`, ...each.error.next]),
    ],
  })
  return [{ error, warning: true, isNote: true }]
}
