import { suggest } from '#base/suggest.ts'
import { withoutCheckAtStart } from '#etcd/settings/protections.ts'
import type { ObservedProcess } from '#observe/state.ts'
import type { DesiredMember } from './state.ts'

/** Returns the variables that differ between the running process and the desired state. */
function runningDifferences(running: ObservedProcess, member: DesiredMember): string[] {
  const replaced = runsReplacedBinary(running) ? [replacedBinary] : []
  return [...replaced, ...differencesBetween(running.environment, member.environment)]
}

export function runsReplacedBinary({ executable }: ObservedProcess): boolean {
  return executable.endsWith(deletedSuffix)
}

/** Predicts a process whose binary is replaced, so that `plan` names its restart. */
export function withReplacedBinary(running: ObservedProcess): ObservedProcess {
  return { ...running, executable: running.executable + deletedSuffix }
}

/** Linux adds this to the path of the binary. */
const deletedSuffix = ' (deleted)'

/** Appears in the list of differing variables if the binary of the running process was replaced. */
const replacedBinary = 'binary'

/** Returns the names of the variables that differ between two environments and are a reason for a restart. */
export function differencesBetween(
  one: Readonly<Record<string, string>>,
  other: Readonly<Record<string, string>>,
): string[] {
  // The corruption check at start is no reason for a restart.
  const a = withoutCheckAtStart(one)
  const b = withoutCheckAtStart(other)
  const names = new Set([...Object.keys(a), ...Object.keys(b)])
  return [...names].filter((name) => restartsFor.test(name) && a[name] !== b[name]).toSorted()
}

/** Variables whose change is a reason to restart a member. etcd ignores initial-* once it has data. */
const restartsFor = /^(ETCD_(?!INITIAL_)|DEPLOYED_|GOMAXPROCS$)/

export function runsAsDesired(running: ObservedProcess, member: DesiredMember): boolean {
  return runningDifferences(running, member).length === 0
}

/** Explains why a member restarts: `it runs with ETCD_HEARTBEAT_INTERVAL=100 instead of 200`. */
export function describeDifferences(running: ObservedProcess, member: DesiredMember): string {
  const names = runningDifferences(running, member)
  const isSetting = (name: string): boolean => name !== replacedBinary && !name.startsWith('DEPLOYED_')
  return [
    ...names.filter((name) => !isSetting(name)).map((name) => describeMarker(name, member)),
    ...describeSettings(names.filter(isSetting), running, member),
  ].join('; ')
}

/** `DEPLOYED_…` variables are no settings of etcd. They record which files the process was started with. */
function describeMarker(name: string, member: DesiredMember): string {
  if (name === replacedBinary) return 'its binary was replaced after it was started'
  if (name === 'DEPLOYED_UNIT') return 'it was started with other settings of its unit'
  if (name === 'DEPLOYED_TRUST') return 'it trusts the previous CA bundle'
  if (name !== 'DEPLOYED_TOKEN_KEY') return `it runs with another ${name}`
  return name in member.environment
    ? 'it does not use the present key for login tokens'
    : `it loses the key for login tokens, but authentication stays as it is (${suggest`auth disable`} turns it off)`
}

/** Leaves out values that would fill several lines, such as those of all URLs. The diff of the change has them. */
function describeSettings(names: readonly string[], running: ObservedProcess, member: DesiredMember): string[] {
  const withValues = names.map((name) => {
    const current = running.environment[name]
    const desired = member.environment[name]
    if (current === undefined) return `it runs without ${name}=${desired}`
    return desired === undefined
      ? `it runs with ${name}=${current}, which is no longer set`
      : `it runs with ${name}=${current} instead of ${desired}`
  })
  if (names.length < 2 || withValues.join().length <= maxReasonLength) return withValues
  const more = names.length > maxNamed ? ` and ${names.length - maxNamed} more` : ''
  return [`it runs with other values of ${names.slice(0, maxNamed).join(', ')}${more}`]
}

const maxReasonLength = 160
const maxNamed = 3
