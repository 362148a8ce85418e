import { suggest, words } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { asWarnings, concerns, noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { checkOtherEtcd } from '#observe/foreign/other-processes.ts'
import { formerConfigOf } from '#observe/foreign/ownership.ts'
import { checkForeignTraces } from '#observe/foreign/traces.ts'
import { hiddenHold } from '#observe/holds.ts'
import { hasQuorum, mayBeMember } from '#observe/members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { clockProblems } from './clocks.ts'
import { spaceProblems } from './disk-space.ts'
import { etcdAuthProblems } from './etcd-auth.ts'
import { unreachableHostAdvice } from './lost-host.ts'
import { missingBinaries } from './missing-binaries.ts'
import { networkProblems } from './network.ts'
import { checkDataDirectory, foreignWrapper, pathProblems } from './paths.ts'
import { peerLinkProblems, type LinkPurpose } from './peer-links.ts'
import { nextStartWarnings } from './quorum/next-start.ts'
import { serviceProblems } from './service.ts'
import { settingsFitProblems } from './settings-fit.ts'
import { recorderProblems, systemProblems } from './system.ts'
import { unreachableProblems } from './unreachable.ts'

/** What the command is about to do, which decides the checks that apply. */
interface Purpose {
  /** The cluster has been bootstrapped already. */
  isFormed: boolean
  /** `--on`: only these nodes are changed. */
  on?: ReadonlySet<NodeName> | undefined
  /** The command that the advice suggests with `--on`, to leave out an unreachable host. */
  command?: 'up' | 'restart' | undefined
  /** The command restarts members without writing their files. */
  keepsFiles?: boolean
  /** The run restores a snapshot. Then all members are new, and a wrong password of root is no obstacle. */
  isRestore?: boolean
  /**
   * The data directories are known to be this cluster's, so they are not checked. A restore sets this, because it has
   * removed the units that would prove it.
   */
  ownsData?: boolean
  /** The member that the run adds, and the one that it removes. */
  joins?: NodeName | undefined
  leaves?: NodeName | undefined
}

/** Every reason why a change of these hosts would fail, found before any change. */
export function preflight(
  cluster: Cluster,
  observed: ObservedState,
  {
    isFormed,
    on: selectedNodes,
    command,
    keepsFiles = false,
    isRestore = false,
    ownsData = false,
    joins,
    leaves,
  }: Purpose,
): Problem[] {
  const names = cluster.nodes.map(({ name }) => name)
  // What the check of the connections between the peers must know about this run.
  const linkPurpose = {
    targets: names.filter((name) => selectedNodes?.has(name) !== false),
    newMembers: names.filter((name) => isRestore || name === joins),
    changesMembers: (joins ?? leaves) !== undefined,
  }
  return [
    ...cluster.nodes.flatMap((node) => {
      const hostState = reached(observed, node.name)
      const isChanged = selectedNodes?.has(node.name) !== false
      if (hostState !== undefined)
        return isChanged
          ? hostProblems(cluster, node, hostState, { observed, keepsFiles, ownsData, links: linkPurpose })
          : []
      if (hiddenHold(observed, node.name) !== undefined) return []
      // An unreachable host blocks the run only if the run would change it.
      if (!isChanged) return asWarnings(unreachableProblems(node, observed, { forming: false }))
      const isMember = isFormed && mayBeMember(cluster, node, observed)
      return unreachableProblems(node, observed, {
        forming: !isFormed,
        also: [
          ...(isMember ? leaveOutAdvice(cluster, observed, command) : []),
          ...(isFormed ? unreachableHostAdvice(cluster, node.name, observed) : []),
        ],
      })
    }),
    ...etcdAuthProblems(cluster, observed).filter(({ error }) => !isRestore || error.code !== 'root-password-wrong'),
    ...[...clockProblems(observed), ...formerConfigProblems(cluster, observed)].filter((problem) =>
      concerns(problem, selectedNodes),
    ),
  ]
}

/** Advises running the command on the reachable hosts only, if the cluster has a quorum. */
function leaveOutAdvice(cluster: Cluster, observed: ObservedState, command: Purpose['command']): string[] {
  const others = reachedHosts(observed).map(([host]) => host)
  return command !== undefined && hasQuorum(cluster, observed)
    ? [`to leave this host out for now: ${suggest`${command.split(' ')} --on ${others.join(',')}`}`]
    : []
}

function hostProblems(
  cluster: Cluster,
  node: Node,
  hostState: ReachedHost,
  {
    observed,
    keepsFiles,
    ownsData,
    links,
  }: { observed: ObservedState; keepsFiles: boolean; ownsData: boolean; links: LinkPurpose },
): Problem[] {
  const traces = checkForeignTraces(cluster, node.name, hostState)
  const foreign = traces.length > 0 ? traces : checkOtherEtcd(cluster, node, hostState)
  // The host has another cluster's etcd. Skip the checks below: that cluster may use the same ports and paths, and they
  // would advise to stop its programs or move its files.
  if (foreign.length > 0) return [...systemProblems(node, hostState), ...foreign]
  return [
    ...systemProblems(node, hostState),
    ...recorderProblems(node, hostState),
    ...networkProblems(cluster, node, hostState),
    ...peerLinkProblems(cluster, node, observed, links),
    ...(keepsFiles ? [] : foreignWrapper(cluster, node.name, hostState)),
    ...missingBinaries(cluster, node, hostState),
    ...pathProblems(cluster, node, hostState),
    ...(ownsData ? [] : checkDataDirectory(cluster, node.name, hostState)),
    ...spaceProblems(cluster, node, hostState, { hasQuorum: hasQuorum(cluster, observed) }),
    ...serviceProblems(cluster, node, hostState),
    ...nextStartWarnings(cluster, node.name, hostState),
    ...settingsFitProblems(cluster, node, hostState),
  ]
}

/**
 * `up` applies a change of `paths.config`, but leaves the private keys in the previous directory. The warning must come
 * now, because afterwards no file names that directory.
 */
function formerConfigProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const moved = reachedHosts(observed).flatMap(([host, hostState]) => {
    const config = formerConfigOf(cluster, hostState)
    return config === undefined ? [] : [{ host, config }]
  })
  return [...Map.groupBy(moved, ({ config }) => config)].map(([config, hostsWithIt]) => {
    const { tlsDir, adminDir } = layoutOf({ ...cluster, paths: { ...cluster.paths, config } })
    const hosts = hostsWithIt.map(({ host }) => host)
    // The path comes from these hosts, and a host is not trusted. So the suggested command must run on no other host.
    const onOption = hosts.length !== cluster.nodes.length && words`--on ${hosts.join(',')}`
    const script = `grep -qsF ${tlsDir}/ /proc/[0-9]*/environ || rm -r ${tlsDir} ${adminDir}`
    return noteOn(hosts.join(', '), {
      message: `the inventory sets paths.config to ${cluster.paths.config}; the private keys in ${tlsDir} and ${adminDir} stay there`,
      next: [
        'after up, delete them; this command keeps them while a member still uses them:',
        `  ${suggest`exec --sudo ${onOption} -- sh -c ${script}`}`,
      ],
    })
  })
}
