import { shellFile } from '#base/shell-file.ts'
import { runsAsDesired } from '#desired/compare-process.ts'
import { differing, putFiles, type DesiredFile } from '#desired/file.ts'
import { startFiles, type EtcdChange, type EtcdStep } from '#desired/state.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { reachedHosts, withHost, type ReachedHost, type ObservedState, type ObservedUnit } from '#observe/state.ts'
import { hostChange } from './host-change.ts'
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
    const restartTogether = mayRestartTogether(desired, observed)
    return reachedHosts(observed).flatMap(([host, on]) => {
      const member = desired.members.get(host)
      if (member === undefined) return []
      const isFirstMember = desired.restores?.isOnHost === true
      // The first member of a restore never starts without data, so it gets its final settings at once.
      const wrong = differing(on, isFirstMember ? [member.envOnceFormed, member.unit] : startFiles(member, on))
      const mayWrite = restartTogether || on.process === undefined || runsAsDesired(on.process, member)
      // If the host booted before its data is restored, the member would start empty beside members with the data of
      // the snapshot. Data that stays on its host may need corrections until the controller starts the member.
      const isIncomplete = isFirstMember
        ? on.process === undefined
        : !hasWholeMember(clusterOn(desired.cluster, host), on)
      const mustStayDisabled = desired.restores !== undefined && isIncomplete
      if (wrong.length > 0 && mayWrite)
        return [writeChange(observed, host, on, wrong, { service: desired.cluster.service.name, mustStayDisabled })]
      if (mustStayDisabled) return []
      if (!on.files.has(member.unit.path) || (on.unit.enabled && !on.unit.needsReload)) return []
      return [enableChange(host, on, desired.cluster.service.name)]
    })
  },
}

const loadUnit = shellFile(import.meta.url, './load-unit.sh')

function writeChange(
  observed: ObservedState,
  host: NodeName,
  on: ReachedHost,
  wrong: DesiredFile[],
  { service, mustStayDisabled }: { service: string; mustStayDisabled: boolean },
): EtcdChange {
  const change = putFiles(observed, host, `write ${wrong.map((file) => file.path).join(', ')}`, wrong)
  // systemd reads the environment file at each start, without a reload.
  const isCurrent = on.unit.loaded && (on.unit.enabled || mustStayDisabled) && !on.unit.needsReload
  if (isCurrent && wrong.every(({ path }) => path.endsWith('.env'))) return change
  const isNew = !on.unit.loaded && wrong.some(({ path }) => path.endsWith('.service') && !on.files.has(path))
  const enable = isNew ? 'enable-new' : 'enable'
  return {
    ...change,
    script: {
      ...change.script,
      text: 'install_files\n' + loadUnit,
      args: [service, on.unit.enabled || mustStayDisabled ? 'reload' : enable],
    },
    predict: (before) =>
      withHost(change.predict(before), host, (now) => ({
        unit: { ...loadedAndEnabled(now.unit), enabled: now.unit.enabled || !mustStayDisabled },
      })),
  }
}

function enableChange(host: NodeName, { unit }: ReachedHost, service: string): EtcdChange {
  return hostChange(host, {
    what: unit.enabled ? `reload ${service}.service` : `enable ${service}.service`,
    why: unit.enabled ? 'systemd still uses the previous unit file' : 'the member would not start at boot',
    script: { text: loadUnit, args: [service, unit.enabled ? 'reload' : 'enable'] },
    timeoutMs: 60_000,
    after: (now) => ({ unit: loadedAndEnabled(now.unit) }),
  })
}

/** Predicts the observed state of a unit that is loaded and enabled. */
function loadedAndEnabled(unit: ObservedUnit): ObservedUnit {
  return { ...unit, loaded: true, enabled: true, needsReload: false }
}
