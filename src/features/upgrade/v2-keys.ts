import { exitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EtcdStep } from '#desired/state.ts'
import { hostOf } from '#engine/observe.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { runScript } from '#engine/run-script.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { logDirOf, readV2Keys, v2KeysOf, v2KeysText } from '#observe/data/v2-keys.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { changeEach } from '#steps/host-change.ts'
import { releaseOf, type UpgradePath } from './upgrade-path.ts'

/**
 * Whether the upgrade needs the setting `enable-v2`: etcd 3.3 serves the v2 API by default, but 3.4 does not. That
 * matters if the cluster has v2 keys, and the inventory does not set `enable-v2` either way.
 */
export function needsEnableV2({ nodes }: Cluster, { from, to }: UpgradePath, observed: ObservedState): boolean {
  const isUndecided = nodes.some(({ settings }) => settings['enable-v2'] === undefined)
  return minorSeries(from) === '3.3' && minorSeries(to) === '3.4' && isUndecided && v2KeysOf(observed).length > 0
}

/** Refuses an upgrade from 3.5 to 3.6 if a member still has keys of the v2 API, as 3.6 would crash at its start. */
export async function checkV2Keys(
  { cluster, connections, signal }: ObserveContext,
  upgradePath: UpgradePath,
  observed: ObservedState,
): Promise<Problem[]> {
  if (minorSeries(upgradePath.from) !== '3.5' || minorSeries(upgradePath.to) !== '3.6') return []
  const problems = await Promise.all(
    reachedHosts(observed).map(async ([host]) => {
      const hostCluster = clusterOn(cluster, host)
      const script = {
        text: findKeys,
        args: [layoutOf(hostCluster).etcdutl, hostCluster.paths.data, logDirOf(hostCluster)],
      }
      const options = { what: 'search the data for keys of v2', signal, timeoutMs: 70_000 }
      const { stdout } = await runScript(hostOf(connections, host), script, options)
      return v2Problem(host, stdout, upgradePath)
    }),
  )
  return problems.flat()
}

/** Turns the output of find-v2-keys.sh on one host into a refusal, if it has found keys or has failed. */
export function v2Problem(host: string, output: string, { from, to }: UpgradePath): Problem[] {
  // Ignore hidden keys, which begin with `_`, because etcd 3.6 starts despite them.
  const keys = (readV2Keys(output)?.keys ?? []).filter((key) => !key.startsWith('/_'))
  if (keys.length > 0)
    return refusalOn(host, {
      message: `its data still contains keys of the v2 API, with which etcd ${to} does not start`,
      tried: 'search its log and the last snapshot of it',
      answered: v2KeysText(keys),
      next: deletionAdvice(from, to),
    })
  // Any output besides the script's list of keys is an error message.
  const answered = output.replaceAll(/^v2 stored .*/gm, '').trim()
  if (answered === '') return []
  return refusalOn(host, {
    message: `its data could not be searched for keys of the v2 API, with which etcd ${to} would not start`,
    tried: 'etcdutl check v2store',
    answered,
    next: 'fix the error above, then run the same command again; nothing was changed',
  })
}

/**
 * The second check for v2 data, after `checkV2Keys`. Before any member runs 3.6, the upgrade makes each one take a new
 * raft snapshot, at `minIndex` or later. Only that snapshot shows for certain what 3.6 would find, so this step stops
 * the upgrade if it has v2 data.
 */
export function stopAtV2Content(minIndex: bigint): EtcdStep {
  return {
    name: 'keys of the v2 API',
    // Start only after all earlier changes have succeeded on all hosts.
    barrier: true,
    next: ({ cluster }, observed) =>
      changeEach(observed, (hostState, host) => {
        if (!hasV2Content(cluster, hostState) || (hostState.upgrade?.snapshotIndex ?? 0n) < minIndex) return undefined
        const from = releaseOf(cluster, hostState) ?? '3.5'
        const to = cluster.version
        return {
          what: 'check the new snapshot of the log',
          why: 'it contains data of the v2 API',
          // The script changes nothing, so the host does not count as changed.
          waits: true,
          // This change exists only to fail, which ends the run with the error below.
          script: { text: 'exit 1' },
          timeoutMs: 60_000,
          explain: () => ({
            host,
            message: `its data still contains keys, users or roles of the v2 API, with which etcd ${to} does not start`,
            tried: 'search the new snapshot of its log',
            answered: v2KeysText(hostState.upgrade?.v2Content ?? []),
            next: [`roll back first: ${suggest`upgrade ${from}`}`, ...deletionAdvice(from, to)],
            exitCode: exitCode.refused,
          }),
          // A plan predicts the state after each change. Predict success, so that it does not repeat this change.
          after: ({ upgrade }) => ({ upgrade: upgrade && { ...upgrade, v2Content: [] } }),
        }
      }),
  }
}

/** Whether the member has 3.5, and its newest raft snapshot contains keys, users or roles of the v2 API. */
export function hasV2Content(cluster: Cluster, hostState: ReachedHost): boolean {
  return (hostState.upgrade?.v2Content?.length ?? 0) > 0 && releaseOf(cluster, hostState)?.startsWith('3.5.') === true
}

function deletionAdvice(from: string, to: string): string[] {
  return [
    `set 'enable-v2': true in the settings (with version: '${from}' in the inventory), and run ${suggest`up`}`,
    `delete them as "Keys of the v2 API" in ${manual('docs/upgrades.md')} shows`,
    `remove enable-v2, run ${suggest`up`}, then: ${suggest`upgrade ${to}`}`,
  ]
}

const findKeys = shellFile(import.meta.url, './find-v2-keys.sh')
