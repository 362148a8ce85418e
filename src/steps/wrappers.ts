import { dirname } from 'node:path/posix'

import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { needsPassword } from '#deployed/login/layout.ts'
import { etcdutlWrapper } from '#deployed/service/etcdctl-wrapper.ts'
import { differing, putFiles, textFile, type DesiredFile } from '#desired/file.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import type { EtcdChange, EtcdStep } from '#desired/state.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { realPath } from '#observe/disk/mount-options.ts'
import { isUnconverted } from '#observe/foreign/as-found.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { managedWrappers, wrapperPaths } from '#observe/wrappers.ts'
import { hostChange, without } from './host-change.ts'
import { rootLogin } from './login/root-login.ts'

/** Installs the commands `etcdctl` and `etcdutl` for users on the host, and the password with which etcdctl logs in. */
export const etcdctl: EtcdStep = {
  name: 'etcdctl',
  // Install the login program before the wrapper that calls it, and remove it after the wrapper, so that an interrupted
  // run leaves a working `etcdctl`.
  next: (desired, observed) =>
    (needsPassword(desired.cluster) ? [rootLogin, wrappers] : [wrappers, rootLogin]).flatMap((step) =>
      step.next(desired, observed),
    ),
}

/** The wrappers are scripts in the PATH that run the real programs; that of etcdctl adds endpoints and certificates. */
const wrappers: Pick<EtcdStep, 'next'> = {
  next: ({ cluster, members }, observed) =>
    reachedHosts(observed).flatMap(([host, hostState]) => {
      // A member that still runs as another tool has set it up gets none yet.
      const wrapper = isUnconverted(cluster, hostState) ? undefined : members.get(host)?.wrapper
      if (wrapper === undefined) return []
      const desired = [
        ...wrapperPaths(cluster, hostState, 'etcdctl').map((path) => ({ ...wrapper, path })),
        ...etcdutlFiles(cluster, hostState),
      ]
      // /sbin/etcdctl and /usr/sbin/etcdctl are one file on most hosts.
      const desiredPaths = desired.map(({ path }) => realPath(path, hostState))
      const obsolete = managedWrappers(cluster, hostState).filter(
        (path) => !desiredPaths.includes(realPath(path, hostState)),
      )
      return [...install(observed, host, differing(hostState, desired)), ...remove(host, obsolete)]
    }),
}

function etcdutlFiles(cluster: Cluster, hostState: ReachedHost): DesiredFile[] {
  if (!atLeast(cluster.version, '3.5.0')) return []
  // If the user provides the binaries on the host, etcdutl may not be among them.
  if (areInstalled(cluster, hostState) && !hostState.files.has(layoutOf(cluster).etcdutl)) return []
  const rights = { mode: 0o755, owner: 'root', group: 'root' }
  return wrapperPaths(cluster, hostState, 'etcdutl').map((path) => textFile(path, etcdutlWrapper(cluster), rights))
}

function install(observed: ObservedState, host: NodeName, files: DesiredFile[]): EtcdChange[] {
  if (files.length === 0) return []
  const paths = files.map(({ path }) => path)
  const script = { text: installWrappers, args: [...new Set(paths.map((path) => dirname(path)))], files }
  return [{ ...putFiles(observed, host, `install ${paths.join(', ')}`, files), script }]
}

function remove(host: NodeName, paths: string[]): EtcdChange[] {
  if (paths.length === 0) return []
  return [
    hostChange(host, {
      what: `remove ${paths.join(', ')}`,
      why: 'paths.wrapper names another directory, or the host has no such program',
      script: { text: 'rm -f -- "$@"', args: paths },
      timeoutMs: 30_000,
      after: (current) => ({ files: without(current, paths) }),
    }),
  ]
}

const installWrappers = shellFile(import.meta.url, './install-wrappers.sh')
