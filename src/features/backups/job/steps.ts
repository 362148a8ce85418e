import { shellFile } from '#base/shell-file.ts'
import { pathsOf } from '#deployed/feature-files.ts'
import { differing, putFiles, type DesiredFile } from '#desired/file.ts'
import type { EtcdStep, HostsStep } from '#desired/state.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, withHost, type ObservedFile, type ReachedHost } from '#observe/state.ts'
import { hostChange, without, type HostChange } from '#steps/host-change.ts'
import { jobFiles } from './files.ts'
import { enabledBy, jobLayoutOf } from './layout.ts'

/** Installs the timers that save and test backups, and removes those that the inventory no longer has. */
export const backupTimers: EtcdStep = {
  name: jobFiles.step,
  inputs: { files: jobFiles },
  next: (desired, observed) =>
    reachedHosts(observed).flatMap(([host, on]) => {
      const desiredFiles = desired.members.get(host)?.featureFiles[jobFiles.step] ?? []
      const gone = removal(desired.cluster, on, desiredFiles)
      if (gone !== undefined) return [hostChange(host, gone)]
      const disabled = desiredFiles.filter(({ path }) => path.endsWith('.timer') && !on.files.has(enabledBy(path)))
      const wrong = [...new Set([...differing(on, desiredFiles), ...disabled])]
      if (wrong.length === 0) return []
      const at = jobLayoutOf(desired.cluster)
      const change = putFiles(observed, host, 'install the timers for backups', wrong)
      const timers = desiredFiles.flatMap(({ path }) => (path.endsWith('.timer') ? [path] : []))
      const { directory = '', secrets = {} } = desired.cluster.backup ?? {}
      const units = timers.map(unitOf).join(' ')
      const args = [units, Object.keys(secrets).join(' '), at.dir, directory, at.secrets]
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
    }),
}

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
  const folders = keepsSecrets && secrets.length > 0 ? at.cache : `${at.dir} ${at.cache}`
  // After an interrupted restore, only the secrets are left.
  const files = [...pathsOf(all, 'text', 'script'), ...(desiredFiles.length === 0 && !keepsSecrets ? secrets : [])]
  const surplus = files.filter((path) => on.files.has(path) && !desiredFiles.some((desired) => desired.path === path))
  if (surplus.length === 0) return undefined
  const timers = surplus.flatMap((path) => (path.endsWith('.timer') ? [unitOf(path)] : []))
  // The inventory may no longer have the directory.
  const settings = on.files.get(at.settings)?.text ?? ''
  const [, directory = cluster.backup?.directory ?? ''] = /^directory='(.*)'$/m.exec(settings) ?? []
  const [, prefix] = /^metrics='(.*)-backup\.prom'$/m.exec(settings) ?? []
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
        ? `remove the timers for backups, and keep those in ${directory}`
        : `remove the timer for ${jobs.join(' and for ')}`,
    why: 'the timers are no longer needed',
    script: {
      text: remove,
      args: [timers.join(' '), desiredFiles.length === 0 ? folders : '', ...metrics, ...surplus],
    },
    timeoutMs: 60_000,
    after: (now) => ({ files: without(now, surplus) }),
  }
}

const remove = shellFile(import.meta.url, './remove-timers.sh')

function unitOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}
