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

/** Only 3.3 serves the v2 API by default, so its clients need `enable-v2` in 3.4, unless the inventory sets it. */
export function needsEnableV2({ nodes }: Cluster, { from, to }: UpgradePath, observed: ObservedState): boolean {
  const isUndecided = nodes.some(({ settings }) => settings['enable-v2'] === undefined)
  return minorSeries(from) === '3.3' && minorSeries(to) === '3.4' && isUndecided && v2KeysOf(observed).length > 0
}

/** Refuses an upgrade from 3.5 to 3.6 if a member still has keys of the v2 API, as 3.6 would crash at its start. */
export async function checkV2Keys(
  { cluster, connections, signal }: ObserveContext,
  way: UpgradePath,
  observed: ObservedState,
): Promise<Problem[]> {
  if (minorSeries(way.from) !== '3.5' || minorSeries(way.to) !== '3.6') return []
  const found = await Promise.all(
    reachedHosts(observed).map(async ([host]) => {
      const own = clusterOn(cluster, host)
      const script = { text: findKeys, args: [layoutOf(own).etcdutl, own.paths.data, logDirOf(own)] }
      const options = { what: 'search the data for keys of v2', signal, timeoutMs: 70_000 }
      const { stdout } = await runScript(hostOf(connections, host), script, options)
      return v2Problem(host, stdout, way)
    }),
  )
  return found.flat()
}

/** `output` is that of find-v2-keys.sh. */
export function v2Problem(host: string, output: string, { from, to }: UpgradePath): Problem[] {
  // etcd 3.6 overlooks hidden keys.
  const keys = (readV2Keys(output)?.keys ?? []).filter((key) => !key.startsWith('/_'))
  if (keys.length > 0)
    return refusalOn(host, {
      message: `its data still contains keys of the v2 API, with which etcd ${to} does not start`,
      tried: 'search its log and the last snapshot of it',
      answered: v2KeysText(keys),
      next: waysToDelete(from, to),
    })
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
 * Stops the upgrade before any member runs 3.6, if a member's new snapshot of its log has data of the v2 API. Only that
 * snapshot shows for certain what 3.6 would find.
 */
export function stopAtV2Content(past: bigint): EtcdStep {
  return {
    name: 'keys of the v2 API',
    barrier: true,
    next: ({ cluster }, observed) =>
      changeEach(observed, (on, host) => {
        if (!hasV2Content(cluster, on) || (on.upgrade?.snapshotIndex ?? 0n) < past) return undefined
        const [from, to] = [releaseOf(cluster, on) ?? '3.5', cluster.version]
        return {
          what: 'check the new snapshot of the log',
          why: 'it contains data of the v2 API',
          waits: true,
          script: { text: 'exit 1' },
          timeoutMs: 60_000,
          explain: () => ({
            host,
            message: `its data still contains keys, users or roles of the v2 API, with which etcd ${to} does not start`,
            tried: 'search the new snapshot of its log',
            answered: v2KeysText(on.upgrade?.v2Content ?? []),
            next: [`roll back first: ${suggest`upgrade ${from}`}`, ...waysToDelete(from, to)],
            exitCode: exitCode.refused,
          }),
          after: ({ upgrade }) => ({ upgrade: upgrade && { ...upgrade, v2Content: [] } }),
        }
      }),
  }
}

export function hasV2Content(cluster: Cluster, on: ReachedHost): boolean {
  return (on.upgrade?.v2Content?.length ?? 0) > 0 && releaseOf(cluster, on)?.startsWith('3.5.') === true
}

function waysToDelete(from: string, to: string): string[] {
  return [
    `set 'enable-v2': true in the settings (with version: '${from}' in the inventory), and run ${suggest`up`}`,
    `delete them as "Keys of the v2 API" in ${manual('docs/upgrades.md')} shows`,
    `remove enable-v2, run ${suggest`up`}, then: ${suggest`upgrade ${to}`}`,
  ]
}

const findKeys = shellFile(import.meta.url, './find-v2-keys.sh')
