import type { ErrorFacts } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { dataDirectories } from '#desired/data-directories.ts'
import { textFile, type DesiredFile } from '#desired/file.ts'
import { startFiles, type DesiredState, type EtcdChange, type EtcdStep } from '#desired/state.ts'
import { starterText, type Starter } from '#etcd/found-member.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { reached, withHost, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { restartStep } from '#steps/rolling-restart.ts'
import { start } from '#steps/start.ts'
import { readAdopted, type Adopted } from '../adopted.ts'
import { checksFile, differencesIn, waysOut } from './outside-view.ts'

/**
 * Lets members that another tool has set up run as units of etcd-deploy: one at a time, the leader last. A converted
 * member that has stopped since is started before a running one is taken down, as the quorum needs it.
 */
export const convertMembers: EtcdStep = {
  name: 'conversion',
  next: (desired, observed) => {
    const changes = conversion.next(desired, observed)
    const [first] = changes
    const next = first && reached(observed, first.host)
    if (next === undefined || (next.process ?? next.found) === undefined) return changes
    const starts = start.next(desired, observed).filter(({ host }) => isStoppedSince(desired, host, observed))
    return starts.length > 0 ? starts : changes
  },
}

function isStoppedSince({ cluster, on: targets }: DesiredState, host: NodeName, observed: ObservedState): boolean {
  const on = reached(observed, host)
  if (on === undefined || targets?.has(host) === false || (on.process ?? on.found) !== undefined) return false
  const isConverted = on.unit.loaded && !on.files.has(layoutOf(cluster).adopting)
  return isConverted && hasWholeMember(clusterOn(cluster, host), on)
}

const conversion = restartStep({
  name: 'conversion',
  replaces: startFiles,
  reasonFor: (_, on, desired) => {
    if (on.found !== undefined) return `it runs ${starterText(on.found.starter)}`
    return on.files.has(layoutOf(desired.cluster).adopting) ? 'its conversion was interrupted' : undefined
  },
  alter: (change, { node }, { cluster }, observed) => {
    const host = observed.hosts.get(node.name)
    const on = host?.kind === 'reached' ? host : undefined
    const starter = on?.found?.starter ?? readAdopted(cluster, on)?.starter
    if (on === undefined || starter === undefined) return change
    const record = on.found === undefined ? [] : [adoptedFile(cluster, node, on), checksFile(cluster, node, on.found)]
    const [data = '', log = ''] = dataDirectories(clusterOn(cluster, node), on).map(
      ({ mode, owner = '', group }) => `${mode.toString(8)} ${owner}${group === undefined ? '' : `:${group}`}`,
    )
    return {
      ...change,
      what: 'convert the member',
      script: {
        text: convertMember,
        args: [data, log, ...previousTool(cluster, node, starter), ...(change.script.args ?? [])],
        files: [...(change.script.files ?? []), ...record],
      },
      // The previous tool may need a minute to end etcd, and as long to start it again.
      timeoutMs: change.timeoutMs + 2 * node.timeouts.startMs + 400_000,
      explain: (failure) => explained(change, failure, on),
      predict: (before) =>
        withHost(change.predict(before), node.name, (now) => ({ found: undefined, files: withoutMark(cluster, now) })),
    }
  },
})

function withoutMark(cluster: Cluster, { files }: ReachedHost): ReachedHost['files'] {
  const { adopting } = layoutOf(cluster)
  return new Map([...files].filter(([path]) => path !== adopting))
}

/** The arguments that both scripts have. */
function previousTool(cluster: Cluster, node: Node, starter: Starter): string[] {
  const { service, paths } = clusterOn(cluster, node)
  const name = starter.kind === 'unit' ? starter.name : starter.kind === 'manifest' ? starter.file : ''
  const log = paths.wal ?? ''
  return [starter.kind, name, layoutOf(cluster).stateDir, paths.data, log, `${service.user}:${service.group}`]
}

function adoptedFile(cluster: Cluster, node: Node, on: ReachedHost): DesiredFile {
  const { found, etcd } = on
  const adopted: Adopted = {
    starter: found?.starter ?? { kind: 'unknown' },
    version: etcd?.status?.version ?? cluster.version,
    peerUrl: peerUrl(cluster, node),
    ...(found?.isOnHost === true && { executable: found.executable }),
    revoked: cluster.tls.mode === 'off' ? [] : (cluster.tls.revoked ?? []),
    since: new Date(on.clock.hostMs).toISOString(),
  }
  return textFile(layoutOf(cluster).adopted, `${JSON.stringify(adopted, undefined, 2)}\n`, {
    mode: 0o600,
    owner: 'root',
    group: 'root',
  })
}

interface Failure {
  code: number
  stdout: string
  stderr: string
}

function explained(change: EtcdChange, failure: Failure, on: ReachedHost): ErrorFacts {
  const facts = failureOf(change, failure, on)
  const returned = /^#@ returned (healthy|unhealthy)$/m.exec(failure.stdout)?.[1]
  if (returned === undefined) return facts
  const end =
    returned === 'healthy'
      ? 'it runs again as before, and is healthy; no other member was changed'
      : 'it was returned to its previous tool, but does not serve yet; check it first'
  return { ...facts, tried: 'convert the member', next: [end, ...[facts.next ?? []].flat()] }
}

function failureOf(change: EtcdChange, failure: Failure, on: ReachedHost): ErrorFacts {
  const { host } = change
  const differences = differencesIn(failure.stdout, on)
  if (differences.length > 0)
    return {
      host,
      code: 'conversion-differs',
      message: `the converted member was healthy, but ${differences.map(({ text }) => text).join('; ')}`,
      next: waysOut(differences, host),
    }
  if (/^#@ not-ended$/m.test(failure.stdout))
    return { host, message: 'the previous etcd could not be stopped', answered: failure.stderr }
  if (/^#@ not-returned$/m.test(failure.stdout))
    return {
      host,
      message: 'the member does not serve under its previous tool',
      answered: failure.stderr,
      next: 'see why in the log of its previous unit or Pod, then run the same command again',
    }
  return change.explain?.(failure) ?? { host, message: 'the member was not converted' }
}

const convertMember = shellFile(import.meta.url, './convert-member.sh')

/** Returns converted members to their previous tools, one at a time. */
export const revertMembers: EtcdStep = restartStep({
  name: 'return',
  replaces: () => [],
  reasonFor: (_, on, desired) =>
    readAdopted(desired.cluster, on) === undefined ? undefined : 'requested by this command',
  alter: (change, { node }, desired: DesiredState, observed) => {
    const host = observed.hosts.get(node.name)
    const on = host?.kind === 'reached' ? host : undefined
    const starter = readAdopted(desired.cluster, on)?.starter
    if (on === undefined || starter === undefined) return change
    return {
      ...change,
      what: 'return the member to its previous tool',
      script: {
        text: revertMember,
        args: [...previousTool(desired.cluster, node, starter), ...(change.script.args ?? [])],
      },
      timeoutMs: change.timeoutMs + 300_000,
      explain: (failure) => {
        const differences = differencesIn(failure.stdout, on).map(({ text }) => text)
        if (differences.length === 0) return failureOf(change, failure, on)
        return {
          host: node.name,
          message: `the member runs as before, but ${differences.join('; ')}`,
          next: `see why on ${node.name}: systemctl status UNIT`,
        }
      },
      predict: (before) =>
        withHost(change.predict(before), node.name, ({ files }) => ({
          files: new Map([...files].filter(([path]) => path !== layoutOf(desired.cluster).adopted)),
        })),
    }
  },
})

const revertMember = shellFile(import.meta.url, '../revert/revert-member.sh')
