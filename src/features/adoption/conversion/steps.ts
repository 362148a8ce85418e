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
import { hasCompleteData } from '#observe/data/member-data.ts'
import { reached, withHost, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { restartStep } from '#steps/rolling-restart.ts'
import { start } from '#steps/start.ts'
import { readAdopted, type Adopted } from '../adopted.ts'
import { checksFile, differencesIn, conversionAdvice } from './outside-view.ts'

/**
 * The step that converts members: it takes them over from the tool that has set them up, and runs them in units of
 * etcd-deploy, one at a time, the leader last. If a converted member has stopped since, it is started first, as the
 * quorum needs it. Throughout this file, `hostState.found` is set while the previous tool runs the member.
 */
export const convertMembers: EtcdStep = {
  name: 'conversion',
  next: (desired, observed) => {
    const conversions = rollingConversion.next(desired, observed)
    const [first] = conversions
    const nextHost = first && reached(observed, first.host)
    // Converting a member that runs neither in our unit (`process`) nor as before costs the quorum nothing.
    if (nextHost === undefined || (nextHost.process ?? nextHost.found) === undefined) return conversions
    const starts = start.next(desired, observed).filter(({ host }) => isConvertedButStopped(desired, host, observed))
    return starts.length > 0 ? starts : conversions
  },
}

/**
 * Whether a selected member has our unit and its data, but no process. The marker file `adopting` exists on a host
 * while its conversion is unfinished.
 */
function isConvertedButStopped(
  { cluster, on: selectedNodes }: DesiredState,
  host: NodeName,
  observed: ObservedState,
): boolean {
  const hostState = reached(observed, host)
  if (
    hostState === undefined ||
    selectedNodes?.has(host) === false ||
    (hostState.process ?? hostState.found) !== undefined
  )
    return false
  const isConverted = hostState.unit.loaded && !hostState.files.has(layoutOf(cluster).adopting)
  return isConverted && hasCompleteData(clusterOn(cluster, host), hostState)
}

/**
 * A rolling restart of the members for which `reasonFor` returns a reason. `replaces` lists the files to install, and
 * `alter` puts the script that converts the member in place of that of a plain restart.
 */
const rollingConversion = restartStep({
  name: 'conversion',
  replaces: startFiles,
  reasonFor: (_, hostState, desired) => {
    if (hostState.found !== undefined) return `it runs ${starterText(hostState.found.starter)}`
    return hostState.files.has(layoutOf(desired.cluster).adopting) ? 'its conversion was interrupted' : undefined
  },
  alter: (change, { node }, { cluster }, observed) => {
    const host = observed.hosts.get(node.name)
    const hostState = host?.kind === 'reached' ? host : undefined
    const starter = hostState?.found?.starter ?? readAdopted(cluster, hostState)?.starter
    if (hostState === undefined || starter === undefined) return change
    // These files describe the previous set-up, for a rollback. An interrupted conversion has already written them.
    const rollbackFiles =
      hostState.found === undefined
        ? []
        : [adoptedFile(cluster, node, hostState), checksFile(cluster, node, hostState.found)]
    const [dataPermissions = '', walPermissions = ''] = dataDirectories(clusterOn(cluster, node), hostState).map(
      ({ mode, owner = '', group }) => `${mode.toString(8)} ${owner}${group === undefined ? '' : `:${group}`}`,
    )
    return {
      ...change,
      what: 'convert the member',
      script: {
        text: convertMember,
        args: [
          dataPermissions,
          walPermissions,
          ...previousToolArgs(cluster, node, starter),
          ...(change.script.args ?? []),
        ],
        files: [...(change.script.files ?? []), ...rollbackFiles],
      },
      // Leave time for a rollback: the previous tool may need a minute to stop etcd, and as long to start it again.
      timeoutMs: change.timeoutMs + 2 * node.timeouts.startMs + conversionMarginMs,
      explain: (failure) => explainFailure(change, failure, hostState),
      predict: (before) =>
        withHost(change.predict(before), node.name, (converted) => ({
          found: undefined,
          files: withoutAdoptingMarker(cluster, converted),
        })),
    }
  },
})

/** The time that the scripts get in addition to that of a plain restart. */
const conversionMarginMs = 400_000
const revertMarginMs = 300_000

function withoutAdoptingMarker(cluster: Cluster, { files }: ReachedHost): ReachedHost['files'] {
  const { adopting } = layoutOf(cluster)
  return new Map([...files].filter(([path]) => path !== adopting))
}

/** The first arguments of revert-member.sh, which convert-member.sh takes too. */
function previousToolArgs(cluster: Cluster, node: Node, starter: Starter): string[] {
  const { service, paths } = clusterOn(cluster, node)
  const name = starter.kind === 'unit' ? starter.name : starter.kind === 'manifest' ? starter.file : ''
  const walDirectory = paths.wal ?? ''
  return [starter.kind, name, layoutOf(cluster).stateDir, paths.data, walDirectory, `${service.user}:${service.group}`]
}

/** Builds the host's record of how the member ran before its conversion, which `adopt --revert` reads. */
function adoptedFile(cluster: Cluster, node: Node, hostState: ReachedHost): DesiredFile {
  const { found, etcd } = hostState
  const adopted: Adopted = {
    starter: found?.starter ?? { kind: 'unknown' },
    version: etcd?.status?.version ?? cluster.version,
    peerUrl: peerUrl(cluster, node),
    ...(found?.isOnHost === true && { executable: found.executable }),
    revoked: cluster.tls.mode === 'off' ? [] : (cluster.tls.revoked ?? []),
    since: new Date(hostState.clock.hostMs).toISOString(),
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

/** Explains a failed conversion from the lines `#@ …` in which the script reports its outcome, such as a rollback. */
function explainFailure(change: EtcdChange, failure: Failure, hostState: ReachedHost): ErrorFacts {
  const facts = failureOf(change, failure, hostState)
  const healthAfterRollback = /^#@ returned (healthy|unhealthy)$/m.exec(failure.stdout)?.[1]
  if (healthAfterRollback === undefined) return facts
  const rollbackNote =
    healthAfterRollback === 'healthy'
      ? 'it runs again as before, and is healthy; no other member was changed'
      : 'it was returned to its previous tool, but does not serve yet; check it first'
  return { ...facts, tried: 'convert the member', next: [rollbackNote, ...[facts.next ?? []].flat()] }
}

function failureOf(change: EtcdChange, failure: Failure, hostState: ReachedHost): ErrorFacts {
  const { host } = change
  const differences = differencesIn(failure.stdout, hostState)
  if (differences.length > 0)
    return {
      host,
      code: 'conversion-differs',
      message: `the converted member was healthy, but ${differences.map(({ text }) => text).join('; ')}`,
      next: conversionAdvice(differences, host),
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
  reasonFor: (_, hostState, desired) =>
    readAdopted(desired.cluster, hostState) === undefined ? undefined : 'requested by this command',
  alter: (change, { node }, desired: DesiredState, observed) => {
    const host = observed.hosts.get(node.name)
    const hostState = host?.kind === 'reached' ? host : undefined
    const starter = readAdopted(desired.cluster, hostState)?.starter
    if (hostState === undefined || starter === undefined) return change
    return {
      ...change,
      what: 'return the member to its previous tool',
      script: {
        text: revertMember,
        args: [...previousToolArgs(desired.cluster, node, starter), ...(change.script.args ?? [])],
      },
      timeoutMs: change.timeoutMs + revertMarginMs,
      explain: (failure) => {
        const differences = differencesIn(failure.stdout, hostState).map(({ text }) => text)
        if (differences.length === 0) return failureOf(change, failure, hostState)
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
