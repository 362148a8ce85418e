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
export function settingsFitProblems(cluster: Cluster, node: Node, on: ReachedHost): Problem[] {
  return [...hiddenKeys(cluster, node, on), ...hiddenLogs(cluster, node, on)]
}

/** etcd reads the keys of `auth-token` when it starts. */
function hiddenKeys(cluster: Cluster, node: Node, on: ReachedHost): Problem[] {
  const keys = (node.settings['auth-token'] ?? '').split(',').map((part) => /^(?:pub|priv)-key=(.*)$/.exec(part)?.[1])
  return hiddenFiles(cluster, node, on, 'auth-token', keys).flatMap(({ file, line }) =>
    mistake(cluster, node, 'auth-token', {
      code: 'directory-hidden',
      message: `etcd cannot read ${file}: its systemd unit hides this directory (${line})`,
      next: `move the key to another directory that the user ${cluster.service.user} can read, such as /etc/etcd-keys`,
    }),
  )
}

/** etcd can write in its private /tmp, but only root finds the file there. */
function hiddenLogs(cluster: Cluster, node: Node, on: ReachedHost): Problem[] {
  const outputs = (node.settings['log-outputs'] ?? '').split(',')
  const next = `use /var/log/${cluster.service.name}/etcd.log: systemd creates this directory`
  return hiddenFiles(cluster, node, on, 'log-outputs', outputs).flatMap(({ file, line }) => {
    if (line === 'PrivateTmp')
      return noteOn(node.name, {
        message: `${file} is only visible to etcd, which has its own /tmp (${line})`,
        next,
      })
    const message = `etcd cannot write ${file}: its systemd unit hides this directory (${line})`
    return mistake(cluster, node, 'log-outputs', { message, next })
  })
}

/** The files that the unit hides, unless a drop-in changes that or the member runs with them already. */
function hiddenFiles(
  { service }: Cluster,
  { settings }: Node,
  on: ReachedHost,
  flag: string,
  files: readonly (string | undefined)[],
): { file: string; line: Hiding }[] {
  if (runsWith(on, flag, settings[flag] ?? '')) return []
  const changed = [...service.dropIn.map((line) => line.split('=')[0]), ...addedLines(on.added).map(({ key }) => key)]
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
  const place = { file: cluster.file, path: ['settings', flag] }
  const tried = 'compare the settings with the unit'
  return [{ error: new InventoryMistake({ place, host: node.name, tried, ...facts }) }]
}
