import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import { refusal, refusalOn, warningOn, type Problem } from '#engine/problem.ts'
import { needsDowngrade, needsFreshSnapshots, refuseStep } from '#etcd/releases/upgrade-rules.ts'
import { compareVersions, sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster } from '#inventory/model.ts'
import { v2KeysOf, v2KeysText } from '#observe/data/v2-keys.ts'
import { holdsIn, withoutHeld } from '#observe/holds.ts'
import { learners, voters } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { checkNoneHeld } from '#preflight/holds.ts'
import { releaseOf } from './upgrade-path.ts'

/**
 * Finds the reasons why the members cannot be upgraded to `cluster.version`. If only a restore can lead to this
 * release, the error suggests the file `snapshot`.
 */
export function checkUpgrade(cluster: Cluster, observed: ObservedState, snapshot?: string): Problem[] {
  const versionProblems = checkVersionSteps(cluster, observed, snapshot)
  // The other checks make sense only for a supported version step.
  if (versionProblems.length > 0) return versionProblems
  const checks = [checkHealth, checkV2Disabled, checkInstalled, checkDiskSpace]
  return checks.flatMap((check) => check(cluster, withoutHeld(cluster, observed)))
}

/**
 * Refuses if the inventory names an older release than a member runs: the file may just be an outdated copy. A
 * downgrade must be requested on the command line.
 */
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

function checkVersionSteps(cluster: Cluster, observed: ObservedState, snapshot: string | undefined): Problem[] {
  const releases = new Set(reachedHosts(observed).flatMap(([, hostState]) => releaseOf(cluster, hostState) ?? []))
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
  // A held member gets a patch release before it starts. But etcd changes its minor version only with all members.
  const holds = holdsIn(cluster, observed)
  const isMinorStep = reachedHosts(observed).some(
    ([, hostState]) => !sameSeries(releaseOf(cluster, hostState) ?? cluster.version, cluster.version),
  )
  if (holds.size > 0 && isMinorStep) return checkNoneHeld(cluster, observed, 'another minor version')
  const down = voters(cluster, observed).filter(({ name, health }) => health !== 'healthy' && !holds.has(name))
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
function checkV2Disabled(cluster: Cluster, observed: ObservedState): Problem[] {
  const keys = v2KeysOf(observed)
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const from = releaseOf(cluster, hostState)
    const isEnabled = hostState.process?.environment['ETCD_ENABLE_V2'] === 'true'
    if (!isEnabled || from === undefined || !from.startsWith('3.5.') || sameSeries(from, cluster.version)) return []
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

/**
 * With `binaries: { installed }`, the user's own package provides etcd. Refuses until it has the new release. Always
 * refuses a version step that still needs the old binaries, because the package replaces those.
 */
export function checkInstalled(cluster: Cluster, observed: ObservedState): Problem[] {
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    if (!areInstalled(cluster, hostState)) return []
    const { version, paths } = cluster
    const running = hostState.etcd?.status?.version ?? version
    const installed = hostState.upgrade?.installed ?? '(unknown)'
    const tried = `${paths.bin}/etcd --version`
    const isDowngrade = needsDowngrade(running, version)
    const firstAction = isDowngrade ? 'converts the data of' : 'restarts'
    if (isDowngrade || needsFreshSnapshots(running, version))
      return refusalOn(host, {
        message: `the change from ${running} to ${version} first ${firstAction} each member with its old release, which the package of the host replaces`,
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
function checkDiskSpace(cluster: Cluster, observed: ObservedState): Problem[] {
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    if (hostState.upgrade?.freeKiB === Infinity)
      return [warningOn(host, { message: 'the free space for the binaries was not checked, because df has failed' })]
    const freeMiB = Math.floor((hostState.upgrade?.freeKiB ?? Infinity) / 1024)
    if (freeMiB >= neededMiB || areInstalled(cluster, hostState)) return []
    return refusalOn(host, {
      code: 'disk-full',
      message: `only ${freeMiB} MiB are free for the binaries, but ${neededMiB} MiB are needed`,
      tried: `df ${cluster.paths.bin} ${layoutOf(cluster).stateDir}`,
      next: 'free disk space there',
    })
  })
}

const neededMiB = 300
