import { shellFile } from '#base/shell-file.ts'
import { runsAsDesired } from '#desired/compare-process.ts'
import { differing, putFiles, type DesiredFile } from '#desired/file.ts'
import { startFiles, type DesiredState, type EtcdChange, type EtcdStep } from '#desired/state.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { reachedHosts, withHost, type ReachedHost, type ObservedState, type ObservedUnit } from '#observe/state.ts'
import { copyHolds, endHold } from './holds.ts'
import { changeEach, hostChange } from './host-change.ts'
import { mayRestartTogether } from './start.ts'

/**
 * Writes the environment file and unit of members that need no rolling restart: stopped members, members that already
 * run with these settings, and members of a cluster that has never been healthy. All other members get their files only
 * at their restart, so that they can restart with working files until then.
 */
export const configuration: EtcdStep = {
  name: 'configuration',
  inputs: { settings: 'all' },
  next: (desired, observed) => {
    // True if the whole cluster is down, and only a restart of all members at once can help.
    const restartTogether = mayRestartTogether(desired, observed)
    const ofMembers = reachedHosts(observed).flatMap(([host, hostState]) => {
      const member = desired.members.get(host)
      if (member === undefined) return []
      // A restore from a file on a host builds the new cluster from that one member, and adds the others later.
      const isFirstMember = desired.restores?.isFileOnHost === true
      // That first member never starts without data, so it gets its final settings at once: `envOnceFormed` has
      // `initial-cluster-state=existing`.
      const wrong = differing(
        hostState,
        isFirstMember ? [member.envOnceFormed, member.unit, member.replacedCheck] : startFiles(member, hostState),
      )
      const mayWrite = restartTogether || hostState.process === undefined || runsAsDesired(hostState.process, member)
      // Keep the unit disabled until the data is restored. After a reboot, the member would otherwise start empty,
      // beside members with the data of the snapshot. The first member of a restore stays disabled until the controller
      // starts it, as its data may still need corrections.
      const awaitsRestore = isFirstMember
        ? hostState.process === undefined
        : !hasCompleteData(clusterOn(desired.cluster, host), hostState)
      const mustStayDisabled = desired.restores !== undefined && awaitsRestore
      if (wrong.length > 0 && mayWrite)
        return [
          writeChange(observed, host, hostState, wrong, { service: desired.cluster.service.name, mustStayDisabled }),
        ]
      if (mustStayDisabled) return []
      // No file is written now, but an installed unit may still have to be enabled or reloaded.
      if (!hostState.files.has(member.unit.path) || (hostState.unit.enabled && !hostState.unit.needsReload)) return []
      return [enableChange(host, hostState, desired.cluster.service.name)]
    })
    return [...ofMembers, ...holdChanges(desired, observed)]
  },
}

/** A member that joins is a new one, so the hold of its predecessor ends. All hosts learn which members are held. */
function holdChanges({ cluster, joins }: DesiredState, observed: ObservedState): EtcdChange[] {
  const ended = changeEach(observed, (hostState, host) => (host === joins ? endHold(cluster, hostState) : undefined))
  const afterwards = ended.reduce((state, change) => change.predict(state), observed)
  return [...ended, ...copyHolds(cluster, afterwards)]
}

const loadUnit = shellFile(import.meta.url, './load-unit.sh')

function writeChange(
  observed: ObservedState,
  host: NodeName,
  hostState: ReachedHost,
  wrong: DesiredFile[],
  { service, mustStayDisabled }: { service: string; mustStayDisabled: boolean },
): EtcdChange {
  const change = putFiles(observed, host, `write ${wrong.map((file) => file.path).join(', ')}`, wrong)
  // The other files are read at each start, without a reload.
  const isUnitCurrent =
    hostState.unit.loaded && (hostState.unit.enabled || mustStayDisabled) && !hostState.unit.needsReload
  if (isUnitCurrent && wrong.every(({ path }) => !path.endsWith('.service'))) return change
  const isNewUnit =
    !hostState.unit.loaded && wrong.some(({ path }) => path.endsWith('.service') && !hostState.files.has(path))
  // systemd finds a new unit by itself, so `enable-new` can usually skip the slow reload.
  const enable = isNewUnit ? 'enable-new' : 'enable'
  return {
    ...change,
    script: {
      ...change.script,
      text: 'install_files\n' + loadUnit,
      args: [service, hostState.unit.enabled || mustStayDisabled ? 'reload' : enable],
    },
    predict: (before) =>
      withHost(change.predict(before), host, (current) => ({
        unit: { ...loadedAndEnabled(current.unit), enabled: current.unit.enabled || !mustStayDisabled },
      })),
  }
}

function enableChange(host: NodeName, { unit }: ReachedHost, service: string): EtcdChange {
  return hostChange(host, {
    what: unit.enabled ? `reload ${service}.service` : `enable ${service}.service`,
    why: unit.enabled ? 'systemd still uses the previous unit file' : 'the member would not start at boot',
    script: { text: loadUnit, args: [service, unit.enabled ? 'reload' : 'enable'] },
    timeoutMs: 60_000,
    after: (current) => ({ unit: loadedAndEnabled(current.unit) }),
  })
}

/** Predicts the observed state of a unit that is loaded and enabled. */
function loadedAndEnabled(unit: ObservedUnit): ObservedUnit {
  return { ...unit, loaded: true, enabled: true, needsReload: false }
}
