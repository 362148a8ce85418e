import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { runScript } from '#engine/run-script.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import type { Script } from '#host/host.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { askCluster, memberToAsk } from '#observe/ask-cluster.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import type { Session } from '#session/session.ts'
import { checkUpgrade } from './checks.ts'
import { savedSnapshot } from './saved-snapshot.ts'
import type { UpgradePath } from './upgrade-path.ts'
import { checkV2Keys } from './v2-keys.ts'

/** The reasons why these members cannot begin the upgrade. `more` is reported together with those of the releases. */
export function checkClusterForUpgrade(
  session: Session,
  upgradePath: UpgradePath,
  observed: ObservedState,
  more: readonly Problem[] = [],
): Promise<Problem[]> {
  return firstProblems([
    async () => [...checkUpgrade(session.cluster, observed, await savedSnapshot(session, upgradePath)), ...more],
    () => checkV2Keys(session, upgradePath, observed),
    () => checkAuthBeforeUpgrade(session, upgradePath, observed),
    () => checkAlarmsBeforeUpgrade(session, observed),
  ])
}

/** Refuses an upgrade from 3.4 to 3.5 with authentication, because etcd supports no rolling upgrade in this case. */
async function checkAuthBeforeUpgrade(
  context: ObserveContext,
  { from, to }: UpgradePath,
  observed: ObservedState,
): Promise<Problem[]> {
  const { cluster } = context
  if (minorSeries(from) !== '3.4' || minorSeries(to) !== '3.5') return []
  const node = cluster.nodes.find(({ name }) => isHealthy(reached(observed, name)))
  if (node === undefined) return []
  const script = { text: checkAuthScript, args: memberAccess(cluster, node) }
  // The script reads as an unknown user, which only works without authentication. It also tells if the user root
  // exists.
  const output = await readOutput(context, node.name, script, 'check whether authentication is enabled')
  if (output === 'allowed\n') return []
  const [enable, disable] =
    cluster.auth === undefined
      ? ['etcdctl auth enable', 'etcdctl auth disable']
      : [suggest`auth enable`, suggest`auth disable`]
  if (output === 'allowed, with root\n') {
    const message = 'etcd has users, but its authentication is off, and stays off after the upgrade'
    context.emit({
      type: 'warning',
      code: 'auth-off',
      message,
      next: [`turn it on afterwards: ${enable}`],
    })
    return []
  }
  if (output !== 'refused\n')
    return refusalOn(node.name, {
      message: `it is unknown whether authentication is enabled, with which etcd cannot be upgraded from ${from} to ${to}`,
      tried: 'read a key',
      answered: output,
      next: `check the member with ${suggest`status`}, then run the same command again`,
    })
  return refusalOn(node.name, {
    message: `etcd cannot be upgraded from ${from} to ${to} with authentication enabled`,
    tried: 'read as an unknown user',
    next: [
      `disable it for the time of the upgrade, as the etcd user root: ${disable}`,
      `then run this command again, and afterwards: ${enable}`,
    ],
  })
}

const checkAuthScript = shellFile(import.meta.url, './check-auth.sh')

/** Refuses an upgrade during an alarm, because the cluster would reject writes also afterwards. */
async function checkAlarmsBeforeUpgrade(
  { cluster, connections, signal }: Session,
  observed: ObservedState,
): Promise<Problem[]> {
  const node = memberToAsk(cluster, observed)
  if (node === undefined) return []
  const asked = { node, host: hostOf(connections, node.name), others: [] }
  const { alarms = activeAlarms(observed) } = await askCluster(cluster, asked, signal)
  if (alarms.length === 0) return []
  return refusalOn(node.name, {
    message: `etcd has an active alarm: ${[...new Set(alarms.map(({ kind }) => kind))].join(', ')}`,
    tried: 'etcdctl alarm list',
    next: `see the steps to clear it with: ${suggest`status`}`,
  })
}

async function readOutput(
  { connections, signal }: ObserveContext,
  host: string,
  script: Script,
  what: string,
): Promise<string> {
  const { stdout } = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs: scriptTimeoutMs })
  return stdout
}

const scriptTimeoutMs = 70_000
