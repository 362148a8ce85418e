import type { Headline } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { unitChecksum } from '#deployed/member-env.ts'
import { openLocalhostProblems } from '#desired/open-localhost.ts'
import { noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { v2Warnings } from '#observe/data/v2-keys.ts'
import { newerFiles, newerText } from '#observe/foreign/newer-files.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'

/**
 * Facts about hosts and running members that `plan` and `status` report although `up` would change nothing. `after`:
 * the predicted state after the planned changes, which restart the members in `restarted`.
 */
export function memberRemarks(
  cluster: Cluster,
  observed: ObservedState,
  after = observed,
  restarted: readonly NodeName[] = [],
): Problem[] {
  const hosts = reachedHosts(after)
  const newer = newerFiles(cluster, observed)
  const proxied = hosts.filter(([, hostState]) => dialsThroughProxy(cluster, hostState)).map(([host]) => host)
  const previous = hosts.filter(([host, hostState]) => runsPreviousUnit(cluster, hostState) && !proxied.includes(host))
  const fragmented = hosts.filter(([, hostState]) => hasMuchFreeSpace(hostState))
  return [
    ...openLocalhostProblems(cluster, observed),
    ...remark(
      newer.map(({ host }) => host),
      { code: 'newer-files', message: newerText(newer.map(({ writer }) => writer)) },
      'use the newer etcd-deploy: this one would replace the files with older ones',
    ),
    ...remark(
      proxied,
      {
        code: 'proxy-in-environment',
        message: 'the member was started with a proxy in its environment, and may dial its peers through it',
      },
      `the unit of this etcd-deploy removes the proxy: ${suggest`up`}, then ${suggest`restart --on ${proxied.join(',')}`}`,
    ),
    ...remark(
      previous.map(([host]) => host).filter((host) => !restarted.includes(host)),
      { code: 'restart-pending', message: 'the member runs with the previous unit until its next restart' },
      `no action is needed; to restart now: ${suggest`restart`}`,
    ),
    ...remark(
      fragmented.map(([host]) => host),
      { message: 'more than half of the database is free space, left by deleted keys' },
      `to return it to the disk: ${suggest`space --reclaim`}`,
    ),
    ...hosts.flatMap(([host, hostState]) => stoppedWithMember(host, hostState)),
    ...v2Warnings(observed),
  ]
}

/** Beside a running member, these units are drift instead. */
function stoppedWithMember(host: NodeName, hostState: ReachedHost): Problem[] {
  const { stopped = [] } = hostState.dependents ?? {}
  if (stopped.length === 0 || hostState.process !== undefined) return []
  const message = `dependent units were stopped together with the member: ${stopped.join(', ')}`
  return remark([host], { message }, 'the command that starts the member also starts these units')
}

/** etcd keeps the space of deleted keys until a defragmentation, during which the member does not answer. */
function hasMuchFreeSpace({ etcd }: ReachedHost): boolean {
  const { dbSizeBytes = 0, dbSizeInUseBytes = dbSizeBytes } = etcd?.status ?? {}
  const freeBytes = dbSizeBytes - dbSizeInUseBytes
  // Up to 100 MiB are not worth a defragmentation.
  return freeBytes > 100 * 2 ** 20 && freeBytes > dbSizeInUseBytes
}

function remark(hosts: readonly NodeName[], headline: Headline, next: string): Problem[] {
  return hosts.length === 0 ? [] : [noteOn(hosts.join(', '), { ...headline, next })]
}

/**
 * Whether the unit file has changed since the member started. The process has the beginning of the checksum of the unit
 * with which it started in its environment.
 */
function runsPreviousUnit(cluster: Cluster, { process, files }: ReachedHost): boolean {
  const installed = files.get(layoutOf(cluster).unit)?.sha256
  // The first release of etcd-deploy wrote that checksum to DEPLOYED_UNIT.
  const started = process?.environment[unitChecksum] ?? process?.environment['DEPLOYED_UNIT']
  return installed !== undefined && started !== undefined && !installed.startsWith(started)
}

/** Go chooses the proxy by the scheme of the URL. With NO_PROXY the peers are most likely excluded. */
function dialsThroughProxy({ nodes, tls }: Cluster, { process }: ReachedHost): boolean {
  const names = new Set(Object.keys(process?.environment ?? {}).map((name) => name.toLowerCase()))
  return nodes.length > 1 && names.has(tls.mode === 'off' ? 'http_proxy' : 'https_proxy') && !names.has('no_proxy')
}
