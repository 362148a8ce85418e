import { plainPath } from '#base/plain-word.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { isInvalidValue } from '#etcd/settings/foreign-setting.ts'
import type { HostCluster, NodeName } from '#inventory/model.ts'
import { isWithin } from '#inventory/paths/host-path.ts'
import { mountOf, restrictionOf } from '#observe/disk/mount-options.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { renumberings, renumberingText } from '#observe/renumbered.ts'
import type { Denial, ReachedHost } from '#observe/state.ts'

/** A reason why a running member could not start again. */
export interface StartObstacle {
  /** The file or directory that must be repaired. */
  path: string
  cause: string
  repair: string
  /** `up` removes it. */
  isDrift: boolean
  /** A query has failed, so the cause may not exist. */
  isUncertain?: true
}

/** Finds what others have changed on the host since the member was started, and its next start would fail at. */
export function startObstacles(cluster: HostCluster, name: NodeName, hostState: ReachedHost): StartObstacle[] {
  const { process, found, accounts, files } = hostState
  const nextStart = process?.nextStart
  if (process === undefined || nextStart === undefined || found !== undefined) return []
  const layout = layoutOf(cluster)
  // Another tool's etcd may run in a unit with our name.
  if (!('DEPLOYED_UNIT' in process.environment) || ownershipOf(cluster, hostState, 'unit').kind === 'foreign') return []
  const { paths, service } = cluster
  const drift = (path: string, cause: string): StartObstacle => ({
    path,
    cause,
    repair: `to repair that: ${suggest`up`}`,
    isDrift: true,
  })
  const changedIds = renumberings(hostState)
  const denials = nextStart.denials.map((denial) => judgeDenial(cluster, name, hostState, denial))
  const untried: StartObstacle = {
    path: layout.etcd,
    cause: `its access to its files could not be tried (${nextStart.untried})`,
    repair: `make this command work on ${name}: setpriv --reuid ${service.user} --regid ${service.group} --init-groups true`,
    isDrift: false,
    isUncertain: true,
  }
  return [
    ...(accounts.user ? [] : [drift(layout.unit, `the user ${service.user} does not exist`)]),
    ...(accounts.group ? [] : [drift(layout.unit, `the group ${service.group} does not exist`)]),
    ...(changedIds.length === 0 ? [] : [drift(paths.config, renumberingText(changedIds))]),
    ...neededFiles(cluster, hostState).flatMap((path) => (files.has(path) ? [] : drift(path, `${path} is missing`))),
    ...invalidSettings(cluster, hostState).map((variable) =>
      drift(layout.env, `${layout.env} has an invalid value for ${variable}`),
    ),
    ...nextStart.lacking.map(plainPath).map((lacking) => ({
      path: `${layout.unit}.d`,
      cause: `a drop-in requires ${lacking}, which is missing`,
      repair: `provide ${lacking}, or remove it from the drop-in: ${suggest`exec --sudo --on ${name} -- systemctl cat ${service.name}`}`,
      isDrift: false,
    })),
    // With other IDs, the account cannot reach the member's own files in any case.
    ...denials.filter(({ path }) => changedIds.length === 0 || !ownFolders(cluster).some((own) => isWithin(path, own))),
    ...(nextStart.untried === undefined ? [] : [untried]),
  ]
}

/** The inventory's files that the unit and the settings on the host name. Others are named only after an edit of it. */
function neededFiles(cluster: HostCluster, { files }: ReachedHost): string[] {
  const { unit, env, etcd, tlsDir } = layoutOf(cluster)
  const unitText = files.get(unit)?.text ?? ''
  const keys = Object.values(envValues(files.get(env)?.text ?? '')).filter((value) => isWithin(value, tlsDir))
  const probed = new Set<string>(Object.values(layoutOf(cluster)))
  const named = [env, etcd].filter((path) => unitText.includes(`=${path}\n`))
  return [unit, ...named, ...new Set(keys.filter((path) => probed.has(path)))]
}

/** The variables that were edited since the start, and that etcd could not read. */
function invalidSettings(cluster: HostCluster, { files, process }: ReachedHost): string[] {
  return Object.entries(envValues(files.get(layoutOf(cluster).env)?.text ?? ''))
    .filter(([name, value]) => value !== process?.environment[name] && isInvalidValue(name, value, cluster.version))
    .map(([name]) => name)
}

function ownFolders({ paths }: HostCluster): string[] {
  return [paths.config, paths.data, ...(paths.wal === undefined ? [] : [paths.wal])]
}

/** The repairs name only paths of the inventory and their parents, because a host is not trusted. */
function judgeDenial(cluster: HostCluster, name: NodeName, hostState: ReachedHost, denial: Denial): StartObstacle {
  const { paths, service } = cluster
  const { etcd } = layoutOf(cluster)
  const path = plainPath(denial.path)
  const cause = `the user ${service.user} cannot ${denial.need} ${path}`
  const byHand = (command: string[], why = cause): StartObstacle => ({
    path,
    cause: why,
    repair: `to repair that: ${suggest`exec --sudo --on ${name} -- ${command}`}`,
    isDrift: false,
  })
  const restriction = restrictionOf(path, hostState)
  if ((restriction === 'noexec' && denial.need === 'run') || (restriction === 'ro' && denial.need === 'write')) {
    const mount = plainPath(mountOf(path, hostState))
    const option = restriction === 'ro' ? 'rw' : 'exec'
    return byHand(['mount', '-o', `remount,${option}`, mount], `${cause}, as ${mount} is mounted ${restriction}`)
  }
  const data = [paths.data, paths.wal].find((folder) => folder !== undefined && isWithin(path, `${folder}/member`))
  if (data !== undefined) {
    const member = `${data}/member`
    return byHand(['sh', '-c', `chown -R ${service.user}:${service.group} ${member} && chmod -R u+rwX ${member}`])
  }
  if (ownFolders(cluster).some((own) => isWithin(path, own)))
    return { path, cause, repair: `to repair that: ${suggest`up`}`, isDrift: true }
  if (denial.need === 'enter' && [etcd, ...ownFolders(cluster)].some((needed) => isWithin(needed, path)))
    return byHand(['chmod', 'a+x', path])
  return byHand(['chmod', 'a+rx', etcd])
}
