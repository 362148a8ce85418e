import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { pathsOf } from '#deployed/feature-files.ts'
import { differing, putFiles, type DesiredFile } from '#desired/file.ts'
import type { DesiredState, EtcdChange, EtcdStep, HostsStep } from '#desired/state.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseFile } from '#observe/data/stored-database.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, withHost, type ObservedFile, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { isRestore } from '#preflight/typed-operation.ts'
import { hostChange, without, type HostChange } from '#steps/host-change.ts'
import { jobFiles } from './files.ts'
import { foreignFiles } from './foreign-units.ts'
import { enabledBy, jobLayoutOf } from './layout.ts'

/** Installs the timers that save and test backups, and removes those that the inventory no longer has. */
export const backupTimers: EtcdStep = {
  name: jobFiles.step,
  inputs: { files: jobFiles },
  next: (desired, observed) => {
    const changes = reachedHosts(observed).flatMap(([host, on]) => timerChanges(desired, observed, host, on))
    const all = [...changes, ...firstBackup(desired, observed, changes)]
    if (desired.cluster.backup?.isDefault !== true) return all
    // The user has not asked for these backups, so they must not fail the command. `status` reports what is missing.
    const next = `fix the cause, or set backup.directory or backup: false in the inventory; then run: ${suggest`up`}`
    return all.map((change) => ({ optional: { risk: 'this host may save no backups', next }, ...change }))
  },
}

function timerChanges(
  { cluster, members, formation }: DesiredState,
  observed: ObservedState,
  host: string,
  on: ReachedHost,
): EtcdChange[] {
  const desiredFiles = members.get(host)?.featureFiles[jobFiles.step] ?? []
  const gone = removal(cluster, on, desiredFiles)
  if (gone !== undefined) return [hostChange(host, gone)]
  if (foreignFiles(cluster, on).length > 0) return []
  const disabled = desiredFiles.filter(({ path }) => path.endsWith('.timer') && !on.files.has(enabledBy(path)))
  const wrong = [...new Set([...differing(on, desiredFiles), ...disabled])]
  if (wrong.length === 0) return []
  const at = jobLayoutOf(cluster)
  const change = putFiles(observed, host, installs, wrong)
  const timers = desiredFiles.flatMap(({ path }) => (path.endsWith('.timer') ? [path] : []))
  const { directory = '', secrets = {} } = cluster.backup ?? {}
  const isNew = formation.kind === 'bootstrap' && !on.files.has(at.timer)
  const newMember = isNew ? `${cluster.service.name}.service` : ''
  const args = [timers.map(unitOf).join(' '), Object.keys(secrets).join(' '), newMember, at.dir, directory, at.secrets]
  return [
    {
      ...change,
      why: change.why === '' ? `${disabled.map(({ path }) => unitOf(path)).join(', ')} disabled` : change.why,
      script: { ...change.script, text: install, args },
      predict: (before) =>
        withHost(change.predict(before), host, ({ files }) => ({
          files: new Map([...files, ...timers.map((path) => [enabledBy(path), link] as const)]),
        })),
    },
  ]
}

const installs = 'install the timers for backups'

/** A cluster that has data when it gets its first timers must not wait for them. A restore saves its own first backup. */
function firstBackup(
  { cluster, formation }: DesiredState,
  observed: ObservedState,
  changes: readonly EtcdChange[],
): EtcdChange[] {
  const hosts = reachedHosts(observed)
  const { timer, service } = jobLayoutOf(cluster)
  const hasTimer = (on: ReachedHost): boolean => on.files.has(timer) && !foreignFiles(cluster, on).includes(timer)
  if (formation.kind !== 'formed' || hosts.some(([, on]) => hasTimer(on) || isRestore(on.operation))) return []
  const [host] =
    hosts.find(
      ([name, on]) =>
        isHealthy(on) &&
        Number(on.etcd?.status?.revision) > 1 &&
        changes.some((change) => change.host === name && change.what === installs),
    ) ?? []
  if (host === undefined) return []
  const args = [unitOf(service), cluster.backup?.directory ?? '', databaseFile(clusterOn(cluster, host)), '', '']
  return [
    {
      host,
      what: 'save the first backup',
      why: 'the cluster has data, and no host has saved it so far',
      optional: { risk: 'the cluster may have no backup yet', next: `fix the cause, then run: ${suggest`backup now`}` },
      script: { text: startJob, args },
      timeoutMs: 24 * 3_600_000,
      predict: (before) => before,
    },
  ]
}

const startJob = shellFile(import.meta.url, '../start-job.sh')

const link: ObservedFile = { type: 'link', mode: 0o777, owner: 'root', group: 'root', size: 0, modifiedS: 0 }

const install = shellFile(import.meta.url, './install-timers.sh')

/** Ends the backups of a host. The saved ones stay. */
export const removeBackupTimer: HostsStep = {
  name: 'timers for backups',
  next: ({ cluster, keepsSecrets }, observed) =>
    reachedHosts(observed).flatMap(([host, on]) => {
      const change = removal(cluster, on, [], keepsSecrets)
      return change === undefined ? [] : [hostChange(host, change)]
    }),
}

function removal(
  cluster: Cluster,
  on: ReachedHost,
  desiredFiles: readonly DesiredFile[],
  keepsSecrets = false,
): HostChange | undefined {
  const at = jobLayoutOf(cluster)
  const all = jobFiles.list(cluster)
  const secrets = pathsOf(all, 'secret')
  const folders = keepsSecrets && secrets.length > 0 ? at.cache : `${at.secrets} ${at.cache}`
  // After an interrupted restore, only the secrets are left.
  const files = [...pathsOf(all, 'text', 'script'), ...(desiredFiles.length === 0 && !keepsSecrets ? secrets : [])]
  const foreign = foreignFiles(cluster, on)
  // Beside the units of a user, only our settings file shows that the other files are ours.
  if (foreign.length > 0 && (!on.files.has(at.settings) || foreign.includes(at.settings))) return undefined
  const kept = [...desiredFiles.map(({ path }) => path), ...foreign]
  const surplus = files.filter((path) => on.files.has(path) && !kept.includes(path))
  if (surplus.length === 0) return undefined
  const timers = surplus.flatMap((path) => (path.endsWith('.timer') ? [unitOf(path)] : []))
  // The inventory may no longer have the directory.
  const settings = on.files.get(at.settings)?.text ?? ''
  const [, directory = cluster.backup?.directory ?? ''] = /^directory='(.*)'$/m.exec(settings) ?? []
  const [, prefix] = /^metrics='(.*)-backup\.prom'$/m.exec(settings) ?? []
  // A user may have own files in these directories.
  const ifEmpty = cluster.backup?.isDefault === true ? `${at.dir} ${cluster.backup.directory}` : at.dir
  const endsJournal = surplus.includes(at.journal)
  const ended = [...(desiredFiles.length === 0 ? ['backup'] : []), ...(endsJournal ? ['journal'] : [])]
  const metrics = prefix === undefined ? [] : ended.map((job) => `${prefix}-${job}.prom`)
  const jobs = [
    ...(surplus.includes(at.test) || !endsJournal ? ['tests of backups'] : []),
    ...(endsJournal ? ['the journal'] : []),
  ]
  return {
    what:
      desiredFiles.length === 0
        ? `remove the timers that save backups in ${directory}`
        : `remove the timer for ${jobs.join(' and for ')}`,
    why: 'the timers are no longer needed',
    script: {
      text: remove,
      args: [timers.join(' '), ...(desiredFiles.length === 0 ? [folders, ifEmpty] : ['', '']), ...metrics, ...surplus],
    },
    timeoutMs: 60_000,
    after: (now) => ({ files: without(now, surplus) }),
  }
}

const remove = shellFile(import.meta.url, './remove-timers.sh')

function unitOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}
