import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import { refusal, refusalOn, warningOn, type Problem } from '#engine/problem.ts'
import { needsDowngrade, needsFreshSnapshots, refuseStep } from '#etcd/releases/upgrade-rules.ts'
import { compareVersions, sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster } from '#inventory/model.ts'
import { v2KeysOf, v2KeysText } from '#observe/data/v2-keys.ts'
import { learners, voters } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { releaseOf } from './upgrade-path.ts'

/** `snapshot`: the file to name if only a restore leads to this release. */
export function checkUpgrade(cluster: Cluster, observed: ObservedState, snapshot?: string): Problem[] {
  const steps = checkPaths(cluster, observed, snapshot)
  // The other checks make sense only for a supported version step.
  if (steps.length > 0) return steps
  return [checkHealth, v2Enabled, checkInstalled, tooFull].flatMap((check) => check(cluster, observed))
}

/** Refuses a downgrade that only the inventory requests, because it may be an old copy. */
export function checkOutdated({ file, version }: Cluster, observed: ObservedState): Problem[] {
  return reachedHosts(observed).flatMap(([host, { etcd }]) => {
    const running = etcd?.status?.version
    if (running === undefined || compareVersions(running, version) <= 0) return []
    return refusalOn(host, {
      message: `etcd ${running} runs here, which is newer than ${version}`,
      tried: `compare with the version in ${file}`,
      next: [`if the inventory is outdated, set version: '${running}'`, `or downgrade: ${suggest`upgrade ${version}`}`],
    })
  })
}

function checkPaths(cluster: Cluster, observed: ObservedState, snapshot: string | undefined): Problem[] {
  const releases = new Set(reachedHosts(observed).flatMap(([, on]) => releaseOf(cluster, on) ?? []))
  return [...releases].flatMap((from) => checkPath(from, cluster.version, snapshot))
}

/** Refuses version steps that etcd does not support. */
export function checkPath(from: string, to: string, snapshot?: string): Problem[] {
  const refused = refuseStep(from, to, snapshot)
  return refused === undefined ? [] : refusal({ ...refused, tried: `upgrade from ${from} to ${to}` })
}

/**
 * Refuses unhealthy members, because the upgrade restarts each member. Also refuses learners, because they may never
 * catch up with a leader of another release.
 */
function checkHealth(cluster: Cluster, observed: ObservedState): Problem[] {
  const down = voters(cluster, observed).filter(({ health }) => health !== 'healthy')
  return [
    ...down.map(({ name }) => ({
      host: name,
      message: 'the member is not healthy, but an upgrade needs all members',
      next: `see the cause with: ${suggest`status`}`,
    })),
    ...learners(cluster, observed).map((name) => ({
      host: name,
      message: 'it is still a learner, but an upgrade needs all members as voters',
      next: `finish adding it: ${suggest`member add ${name}`}`,
    })),
  ].flatMap((facts) => refusal({ ...facts, tried: 'read through every member' }))
}

/** Refuses `enable-v2` before an upgrade to 3.6, which panics on v2 entries in the log. */
function v2Enabled(cluster: Cluster, observed: ObservedState): Problem[] {
  const keys = v2KeysOf(observed)
  return reachedHosts(observed).flatMap(([host, on]) => {
    const from = releaseOf(cluster, on)
    const isOn = on.process?.environment['ETCD_ENABLE_V2'] === 'true'
    if (!isOn || from === undefined || !from.startsWith('3.5.') || sameSeries(from, cluster.version)) return []
    return refusalOn(host, {
      message: `it runs with enable-v2, and etcd ${cluster.version} crashes on v2 entries in its log`,
      tried: 'read the environment of its process',
      ...(keys.length > 0 && { answered: `keys of the v2 API: ${v2KeysText(keys)}` }),
      next: [
        `move all v2 keys to v3, delete them in v2, and remove enable-v2 from the settings (with version: '${from}' in the inventory)`,
        `then run ${suggest`up`}, and this command again`,
      ],
    })
  })
}

/** With `binaries: { installed }`, refuses the upgrade until the user has installed the new release on the hosts. */
export function checkInstalled(cluster: Cluster, observed: ObservedState): Problem[] {
  return reachedHosts(observed).flatMap(([host, on]) => {
    if (!areInstalled(cluster, on)) return []
    const { version, paths } = cluster
    const running = on.etcd?.status?.version ?? version
    const installed = on.upgrade?.installed ?? '(unknown)'
    const tried = `${paths.bin}/etcd --version`
    const isDowngrade = needsDowngrade(running, version)
    const first = isDowngrade ? 'converts the data of' : 'restarts'
    if (isDowngrade || needsFreshSnapshots(running, version))
      return refusalOn(host, {
        message: `the change from ${running} to ${version} first ${first} each member with its old release, which the package of the host replaces`,
        tried,
        next: [
          ...(installed === running
            ? []
            : [`first reinstall the package of ${running} on the host, before the member restarts`]),
          `let etcd-deploy install the binaries: remove \`binaries\` from the inventory, set version: '${running}', run ${suggest`up`}, then this command again`,
        ],
      })
    if (installed === version) return []
    return refusalOn(host, {
      message: `etcd ${installed} is installed there instead of ${version}`,
      tried,
      next: `install ${version} on the host without restarting the service, then run this command again`,
    })
  })
}

/** Checks the space for two more sets of binaries: the staged ones, and the backup of the old ones. */
function tooFull(cluster: Cluster, observed: ObservedState): Problem[] {
  return reachedHosts(observed).flatMap(([host, on]) => {
    if (on.upgrade?.freeKiB === Infinity)
      return [warningOn(host, { message: 'the free space for the binaries was not checked, because df has failed' })]
    const freeMiB = Math.floor((on.upgrade?.freeKiB ?? Infinity) / 1024)
    if (freeMiB >= neededMiB || areInstalled(cluster, on)) return []
    return refusalOn(host, {
      code: 'disk-full',
      message: `only ${freeMiB} MiB are free for the binaries, but ${neededMiB} MiB are needed`,
      tried: `df ${cluster.paths.bin} ${layoutOf(cluster).stateDir}`,
      next: 'free disk space there',
    })
  })
}

const neededMiB = 300
