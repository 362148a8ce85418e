import { isDependency, serviceLines } from '#deployed/service/unit-lines.ts'
import { unitText } from '#deployed/service/unit.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { readDirectives } from '#found/unit-directives.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { AdoptionDifference } from './differences.ts'

/**
 * Compares the systemd unit in which another tool runs a member with the unit that etcd-deploy will write for it. Lists
 * each setting of the previous unit that ours lacks or changes, even a setting that is unknown.
 */
export function unitDifferences(cluster: Cluster, node: Node, etcd: UnmanagedEtcd): AdoptionDifference[] {
  if (etcd.starter.kind !== 'unit') return []
  const { dropIn } = cluster.service
  // The last argument is the version of systemd, so this is the unit for the newest one.
  const service = serviceLines(unitText(clusterOn(cluster, node), node, Infinity)).map(
    ({ key, value }) => `${key}=${value}`,
  )
  const { dependencies, others } = readDirectives([...service, ...dropIn.filter(isDependency)])
  // The lines of the previous unit. Its limits (`etcd.tuning`) are not among them, as they are compared elsewhere.
  const before = [...(etcd.dependencies ?? []), ...(etcd.directives ?? [])]
  const keys = new Set([...before, ...dependencies].map((line) => line.slice(0, line.indexOf('=') + 1)))
  const changed = [...keys].flatMap((key) => {
    const current = valueIn(before, key)
    const after = valueIn([...dependencies, ...others], key)
    if (covered.test(key) || normalize(current) === normalize(after)) return []
    return [{ member: node.name, subject: `${key} of the unit`, now: current, after }]
  })
  const lost = (etcd.variables ?? []).filter(
    (name) => !coveredVariable.test(name) && ![...etcd.tuning, ...dropIn].some((line) => line.includes(`${name}=`)),
  )
  if (lost.length === 0) return changed
  return [
    ...changed,
    { member: node.name, subject: 'other variables', now: lost.toSorted().join(', '), after: 'not set' },
  ]
}

/**
 * The settings that are not compared here. They only describe or start etcd, or their effect is reported elsewhere: as
 * its account, its flags, a hook or an obstacle. `Before=` keeps its effect, because a previous unit to which other
 * units are tied stays active, runs nothing, and is ordered after ours.
 */
const covered =
  /^(Description|Documentation|SourcePath|Type|NotifyAccess|PIDFile|PermissionsStartOnly|User|Group|DynamicUser|WorkingDirectory|Environment(File)?|Exec(Condition|Start|Stop)(Pre|Post)?|Before)=$/

/** The variables of etcd and of proxies have their own rows. systemd or a shell sets the others. */
const coveredVariable =
  /^(ETCD(CTL)?_.*|\w+_proxy|PATH|LANG(UAGE)?|LC_\w+|HOME|HOSTNAME|LOGNAME|USER|SHELL|TERM|(OLD)?PWD|SHLVL|_|NOTIFY_SOCKET|INVOCATION_ID|JOURNAL_STREAM|PIDFILE|(SYSTEMD|MEMORY_PRESSURE|WATCHDOG)_\w+|\w+_DIRECTORY)$/i

function valueIn(lines: readonly string[], key: string): string {
  const values = lines.flatMap((line) => (line.startsWith(key) ? [line.slice(key.length)] : []))
  return values.toSorted().join(' ') || 'not set'
}

function normalize(value: string): string {
  return value
    .replace(/^(true|on)$/, 'yes')
    .replace(/^(\d+)s$/, '$1')
    .replace(/^infinity$/, '0')
}
