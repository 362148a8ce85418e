import type { ErrorFacts } from '#base/errors.ts'
import { hiddenBy, type Hiding } from '#deployed/service/sandbox.ts'
import { noteOn, type Problem } from '#engine/problem.ts'
import { envName } from '#etcd/settings/settings.ts'
import { InventoryMistake } from '#inventory/mistake.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { addedLines } from '#observe/foreign/service-environment.ts'
import type { ReachedHost } from '#observe/state.ts'

/**
 * Settings that etcd accepts, but that do not fit the unit of this host. The inventory alone does not show that: the
 * host may have drop-ins.
 */
export function settingsFitProblems(cluster: Cluster, node: Node, hostState: ReachedHost): Problem[] {
  return [...hiddenKeys(cluster, node, hostState), ...hiddenLogs(cluster, node, hostState)]
}

/** Refuses key files of `auth-token` that the unit's sandbox hides from etcd, which reads them when it starts. */
function hiddenKeys(cluster: Cluster, node: Node, hostState: ReachedHost): Problem[] {
  const keys = (node.settings['auth-token'] ?? '').split(',').map((part) => /^(?:pub|priv)-key=(.*)$/.exec(part)?.[1])
  return hiddenFiles(cluster, node, hostState, 'auth-token', keys).flatMap(({ file, line }) =>
    mistake(cluster, node, 'auth-token', {
      code: 'directory-hidden',
      message: `etcd cannot read ${file}: its systemd unit hides this directory (${line})`,
      next: `move the key to another directory that the user ${cluster.service.user} can read, such as /etc/etcd-keys`,
    }),
  )
}

/**
 * Refuses log files that the unit's sandbox hides from etcd. A file in /tmp gets only a note: etcd can write in its
 * private /tmp, but only root finds the file there.
 */
function hiddenLogs(cluster: Cluster, node: Node, hostState: ReachedHost): Problem[] {
  const outputs = (node.settings['log-outputs'] ?? '').split(',')
  const next = `use /var/log/${cluster.service.name}/etcd.log: systemd creates this directory`
  return hiddenFiles(cluster, node, hostState, 'log-outputs', outputs).flatMap(({ file, line }) => {
    if (line === 'PrivateTmp')
      return noteOn(node.name, {
        message: `${file} is only visible to etcd, which has its own /tmp (${line})`,
        next,
      })
    const message = `etcd cannot write ${file}: its systemd unit hides this directory (${line})`
    return mistake(cluster, node, 'log-outputs', { message, next })
  })
}

/**
 * Returns the files that the unit hides from etcd, each with the `line` of the unit that does so: `ProtectHome` or
 * `PrivateTmp`. Leaves out a file if a drop-in changes that line, or if the member runs with this setting already.
 */
function hiddenFiles(
  { service }: Cluster,
  { settings }: Node,
  hostState: ReachedHost,
  flag: string,
  files: readonly (string | undefined)[],
): { file: string; line: Hiding }[] {
  if (runsWith(hostState, flag, settings[flag] ?? '')) return []
  const changed = [
    ...service.dropIn.map((line) => line.split('=')[0]),
    ...addedLines(hostState.added).map(({ key }) => key),
  ]
  return files.flatMap((file = '') => {
    const line = hiddenBy(file)
    return line === undefined || changed.includes(line) ? [] : [{ file, line }]
  })
}

/** A member that runs with the setting proves that it fits. */
function runsWith({ process }: ReachedHost, flag: string, value: string): boolean {
  return process?.environment[envName(flag)] === value
}

function mistake(cluster: Cluster, node: Node, flag: string, facts: ErrorFacts): Problem[] {
  const location = { file: cluster.file, path: ['settings', flag] }
  const tried = 'compare the settings with the unit'
  return [{ error: new InventoryMistake({ place: location, host: node.name, tried, ...facts }) }]
}
