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
import { isUntouched } from '#observe/foreign/as-found.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { ownWrappers, wrapperPlaces } from '#observe/wrappers.ts'
import { hostChange, without } from './host-change.ts'
import { rootLogin } from './login/root-login.ts'

/** Installs the commands `etcdctl` and `etcdutl` for users on the host, and the password with which etcdctl logs in. */
export const etcdctl: EtcdStep = {
  name: 'etcdctl',
  // The login is there for as long as a wrapper calls it, also if the run is interrupted between the two.
  next: (desired, observed) =>
    (needsPassword(desired.cluster) ? [rootLogin, wrappers] : [wrappers, rootLogin]).flatMap((step) =>
      step.next(desired, observed),
    ),
}

const wrappers: Pick<EtcdStep, 'next'> = {
  next: ({ cluster, members }, observed) =>
    reachedHosts(observed).flatMap(([host, on]) => {
      const wrapper = isUntouched(cluster, on) ? undefined : members.get(host)?.wrapper
      if (wrapper === undefined) return []
      const desired = [
        ...wrapperPlaces(cluster, on, 'etcdctl').map((path) => ({ ...wrapper, path })),
        ...etcdutlFiles(cluster, on),
      ]
      // /sbin/etcdctl and /usr/sbin/etcdctl are one file on most hosts.
      const kept = desired.map(({ path }) => realPath(path, on))
      const obsolete = ownWrappers(cluster, on).filter((path) => !kept.includes(realPath(path, on)))
      return [...install(observed, host, differing(on, desired)), ...remove(host, obsolete)]
    }),
}

function etcdutlFiles(cluster: Cluster, on: ReachedHost): DesiredFile[] {
  if (!atLeast(cluster.version, '3.5.0')) return []
  if (areInstalled(cluster, on) && !on.files.has(layoutOf(cluster).etcdutl)) return []
  const rights = { mode: 0o755, owner: 'root', group: 'root' }
  return wrapperPlaces(cluster, on, 'etcdutl').map((path) => textFile(path, etcdutlWrapper(cluster), rights))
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
      after: (now) => ({ files: without(now, paths) }),
    }),
  ]
}

const installWrappers = shellFile(import.meta.url, './install-wrappers.sh')
