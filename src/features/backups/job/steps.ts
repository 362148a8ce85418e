import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { pathsOf } from '#deployed/feature-files.ts'
import { differing, putFiles, type DesiredFile } from '#desired/file.ts'
import type { DesiredState, EtcdChange, EtcdStep, HostsStep } from '#desired/state.ts'
import type { Cluster } from '#inventory/model.ts'
import { patienceS, stallIn } from '#observe/disk/unless-hanging.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, withHost, type ObservedFile, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { isRestore } from '#preflight/typed-operation.ts'
import { hostChange, without, type HostChange } from '#steps/host-change.ts'
import { startJob } from '../start-job.ts'
import { jobFiles } from './files.ts'
import { foreignFiles } from './foreign-units.ts'
import { enabledBy, jobLayoutOf } from './layout.ts'

/** Installs the timers that save and test backups, and removes those that the inventory no longer has. */
export const backupTimers: EtcdStep = {
  name: jobFiles.step,
  inputs: { files: jobFiles },
  next: (desired, observed) => {
    const changes = reachedHosts(observed).flatMap(([host, hostState]) =>
      timerChanges(desired, observed, host, hostState),
    )
    const all = [...changes, ...firstBackup(desired, observed, changes)]
    // Backups that the user has not asked for must not fail the command, and none may keep a restore from its end.
    // `status` reports what is missing.
    const isRestoring = reachedHosts(observed).some(([, { operation }]) => isRestore(operation))
    if (desired.cluster.backup?.isDefault !== true && !isRestoring) return all
    const next = `fix the cause, or set backup.directory or backup: false in the inventory; then run: ${suggest`up`}`
    return all.map((change) => ({ optional: { risk: 'this host may save no backups', next }, ...change }))
  },
}

/** Returns the next change of one host: first the removal of surplus files, else the installation of outdated ones. */
function timerChanges(
  { cluster, members, formation }: DesiredState,
  observed: ObservedState,
  host: string,
  hostState: ReachedHost,
): EtcdChange[] {
  const desiredFiles = members.get(host)?.featureFiles[jobFiles.step] ?? []
  const removalChange = timerRemoval(cluster, hostState, desiredFiles)
  if (removalChange !== undefined) return [hostChange(host, removalChange)]
  // Never overwrite files that the user has put at our paths.
  if (foreignFiles(cluster, hostState).length > 0) return []
  const disabledTimers = desiredFiles.filter(
    ({ path }) => path.endsWith('.timer') && !hostState.files.has(enabledBy(path)),
  )
  const outdatedFiles = [...new Set([...differing(hostState, desiredFiles), ...disabledTimers])]
  if (outdatedFiles.length === 0) return []
  const layout = jobLayoutOf(cluster)
  const change = putFiles(observed, host, installDescription, outdatedFiles)
  const timers = desiredFiles.flatMap(({ path }) => (path.endsWith('.timer') ? [path] : []))
  const { directory = '', secrets = {} } = cluster.backup ?? {}
  // During a bootstrap, the script gets the member's unit, and schedules the first backups from that unit's start time.
  // That saves a reload of systemd.
  const isNew = formation.kind === 'bootstrap' && !hostState.files.has(layout.timer)
  const newMemberUnit = isNew ? `${cluster.service.name}.service` : ''
  const args = [
    timers.map(unitOf).join(' '),
    Object.keys(secrets).join(' '),
    newMemberUnit,
    layout.dir,
    directory.slice(1),
    layout.secrets,
  ]
  return [
    {
      ...change,
      why: change.why === '' ? `${disabledTimers.map(({ path }) => unitOf(path)).join(', ')} disabled` : change.why,
      script: { ...change.script, text: install, args },
      predict: (before) =>
        withHost(change.predict(before), host, ({ files }) => ({
          files: new Map([...files, ...timers.map((path) => [enabledBy(path), link] as const)]),
        })),
    },
  ]
}

const installDescription = 'install the timers for backups'

/**
 * If an existing (`formed`) cluster already has data when it gets its first timers, saves a backup at once. Not during
 * a restore, which saves its own first backup.
 */
function firstBackup(
  { cluster, formation }: DesiredState,
  observed: ObservedState,
  changes: readonly EtcdChange[],
): EtcdChange[] {
  const hosts = reachedHosts(observed)
  const { timer } = jobLayoutOf(cluster)
  const hasTimer = (hostState: ReachedHost): boolean =>
    hostState.files.has(timer) && !foreignFiles(cluster, hostState).includes(timer)
  if (
    formation.kind !== 'formed' ||
    hosts.some(([, hostState]) => hasTimer(hostState) || isRestore(hostState.operation))
  )
    return []
  const [host] =
    hosts.find(
      ([name, hostState]) =>
        isHealthy(hostState) &&
        // Revision 1 is an empty cluster.
        Number(hostState.etcd?.status?.revision) > 1 &&
        changes.some((change) => change.host === name && change.what === installDescription),
    ) ?? []
  if (host === undefined) return []
  return [
    {
      host,
      what: 'save the first backup',
      why: 'the cluster has data, and no host has saved it so far',
      optional: { risk: 'the cluster may have no backup yet', next: `fix the cause, then run: ${suggest`backup now`}` },
      script: startJob(cluster, host, patienceS.full),
      stateOf: stallIn,
      timeoutMs: 24 * 3_600_000,
      predict: (before) => before,
    },
  ]
}

const link: ObservedFile = { type: 'link', mode: 0o777, owner: 'root', group: 'root', size: 0, modifiedS: 0 }

const install = shellFile(import.meta.url, './install-timers.sh')

/** Removes the backup timers of each host. The saved backups stay. */
export const removeBackupTimer: HostsStep = {
  name: 'timers for backups',
  next: ({ cluster, keepsSecrets }, observed) =>
    reachedHosts(observed).flatMap(([host, hostState]) => {
      const change = timerRemoval(cluster, hostState, [], keepsSecrets)
      return change === undefined ? [] : [hostChange(host, change)]
    }),
}

/**
 * Returns the change that removes the job's files which are not among `desiredFiles`, or undefined if there are none.
 * With an empty list, the whole job is removed. `keepsSecrets` then spares its secrets, for a restore: the hosts may
 * have their last copy.
 */
function timerRemoval(
  cluster: Cluster,
  hostState: ReachedHost,
  desiredFiles: readonly DesiredFile[],
  keepsSecrets = false,
): HostChange | undefined {
  const layout = jobLayoutOf(cluster)
  const possibleFiles = jobFiles.list(cluster)
  const secrets = pathsOf(possibleFiles, 'secret')
  const removedFolders = keepsSecrets && secrets.length > 0 ? layout.cache : `${layout.secrets} ${layout.cache}`
  // List the secrets too if the whole job goes: after an interrupted restore, they are the only files that are left.
  const removablePaths = [
    ...pathsOf(possibleFiles, 'text', 'script'),
    ...(desiredFiles.length === 0 && !keepsSecrets ? secrets : []),
  ]
  const foreign = foreignFiles(cluster, hostState)
  // `foreign` are files of the user at our paths. If there are any, remove nothing, unless our settings file proves
  // that the other files are ours.
  if (foreign.length > 0 && (!hostState.files.has(layout.settings) || foreign.includes(layout.settings)))
    return undefined
  const kept = [...desiredFiles.map(({ path }) => path), ...foreign]
  const surplus = removablePaths.filter((path) => hostState.files.has(path) && !kept.includes(path))
  if (surplus.length === 0) return undefined
  const timers = surplus.flatMap((path) => (path.endsWith('.timer') ? [unitOf(path)] : []))
  // Read the directory from the host, because `backup` may have been removed from the inventory.
  const settings = hostState.files.get(layout.settings)?.text ?? ''
  const [, directory = cluster.backup?.directory ?? ''] = /^directory='(.*)'$/m.exec(settings) ?? []
  const [, metricsPrefix] = /^metrics='(.*)-backup\.prom'$/m.exec(settings) ?? []
  // These directories may contain files of the user, so they are removed only if they are empty.
  const removeIfEmpty = cluster.backup?.isDefault === true ? `${layout.dir} ${cluster.backup.directory}` : layout.dir
  const removesJournal = surplus.includes(layout.journal)
  const jobsWithStaleMetrics = [
    ...(desiredFiles.length === 0 ? ['backup'] : []),
    ...(removesJournal ? ['journal'] : []),
  ]
  const metricsFiles =
    metricsPrefix === undefined ? [] : jobsWithStaleMetrics.map((job) => `${metricsPrefix}-${job}.prom`)
  const removedJobLabels = [
    ...(surplus.includes(layout.test) || !removesJournal ? ['tests of backups'] : []),
    ...(removesJournal ? ['the journal'] : []),
  ]
  return {
    what:
      desiredFiles.length === 0
        ? `remove the timers that save backups in ${directory}`
        : `remove the timer for ${removedJobLabels.join(' and for ')}`,
    why: 'the timers are no longer needed',
    script: {
      text: remove,
      args: [
        timers.join(' '),
        ...(desiredFiles.length === 0 ? [removedFolders, removeIfEmpty] : ['', '']),
        ...metricsFiles,
        ...surplus,
      ],
    },
    timeoutMs: 60_000,
    stateOf: stallIn,
    after: (updatedHost) => ({ files: without(updatedHost, surplus) }),
  }
}

const remove = shellFile(import.meta.url, './remove-timers.sh')

function unitOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}
