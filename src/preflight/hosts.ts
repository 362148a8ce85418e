import { suggest, words } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { asWarnings, concerns, noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { checkOtherEtcd } from '#observe/foreign/other-processes.ts'
import { formerConfigOf } from '#observe/foreign/ownership.ts'
import { checkForeignTraces } from '#observe/foreign/traces.ts'
import { hasQuorum, mayBeMember } from '#observe/members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { clockProblems } from './clocks.ts'
import { spaceProblems } from './disk-space.ts'
import { authProblems } from './etcd-auth.ts'
import { waysWithout } from './lost-host.ts'
import { missingBinaries } from './missing-binaries.ts'
import { networkProblems } from './network.ts'
import { checkDataDirectory, foreignWrapper, pathProblems } from './paths.ts'
import { peerLinkProblems, type LinkPurpose } from './peer-links.ts'
import { serviceProblems } from './service.ts'
import { settingsFitProblems } from './settings-fit.ts'
import { recorderProblems, systemProblems } from './system.ts'
import { unreachableProblems } from './unreachable.ts'

interface Purpose {
  isFormed: boolean
  /** `--on`: only these nodes are changed. */
  on?: ReadonlySet<NodeName> | undefined
  /** The command to run with `--on`, if it can leave out a host that is away. */
  command?: 'up' | 'restart' | undefined
  /** The command restarts members without writing their files. */
  keepsFiles?: boolean
  /** The data of a snapshot may have another password of root, which the run then resets. */
  isRestore?: boolean
  /** A restore has checked the data directories before it removed the units that named them. */
  ownsData?: boolean
  /** The member that the run adds, and the one that it removes. */
  joins?: NodeName | undefined
  leaves?: NodeName | undefined
}

/** Every reason why a change of these hosts would fail, found before any change. */
export function preflight(
  cluster: Cluster,
  observed: ObservedState,
  { isFormed, on, command, keepsFiles = false, isRestore = false, ownsData = false, joins, leaves }: Purpose,
): Problem[] {
  const names = cluster.nodes.map(({ name }) => name)
  const links = {
    targets: names.filter((name) => on?.has(name) !== false),
    newMembers: names.filter((name) => isRestore || name === joins),
    changesMembers: (joins ?? leaves) !== undefined,
  }
  return [
    ...cluster.nodes.flatMap((node) => {
      const host = reached(observed, node.name)
      const isChanged = on?.has(node.name) !== false
      if (host !== undefined)
        return isChanged ? hostProblems(cluster, node, host, { observed, keepsFiles, ownsData, links }) : []
      if (!isChanged) return asWarnings(unreachableProblems(node, observed, { forming: false }))
      const isMember = isFormed && mayBeMember(cluster, node, observed)
      return unreachableProblems(node, observed, {
        forming: !isFormed,
        also: [
          ...(isMember ? leavingOut(cluster, observed, command) : []),
          ...(isFormed ? waysWithout(cluster, node.name, observed) : []),
        ],
      })
    }),
    ...authProblems(cluster, observed).filter(({ error }) => !isRestore || error.code !== 'root-password-wrong'),
    ...[...clockProblems(observed), ...formerConfigProblems(cluster, observed)].filter((problem) =>
      concerns(problem, on),
    ),
  ]
}

/** The command that changes the other hosts meanwhile. */
function leavingOut(cluster: Cluster, observed: ObservedState, command: Purpose['command']): string[] {
  const others = reachedHosts(observed).map(([host]) => host)
  return command !== undefined && hasQuorum(cluster, observed)
    ? [`to leave this host out for now: ${suggest`${command.split(' ')} --on ${others.join(',')}`}`]
    : []
}

function hostProblems(
  cluster: Cluster,
  node: Node,
  on: ReachedHost,
  {
    observed,
    keepsFiles,
    ownsData,
    links,
  }: { observed: ObservedState; keepsFiles: boolean; ownsData: boolean; links: LinkPurpose },
): Problem[] {
  const traces = checkForeignTraces(cluster, node.name, on)
  const foreign = traces.length > 0 ? traces : checkOtherEtcd(cluster, node, on)
  // The ports and paths may belong to the other cluster, so the checks below would advise to stop its programs or move
  // its files.
  if (foreign.length > 0) return [...systemProblems(node, on), ...foreign]
  return [
    ...systemProblems(node, on),
    ...recorderProblems(node, on),
    ...networkProblems(cluster, node, on),
    ...peerLinkProblems(cluster, node, observed, links),
    ...(keepsFiles ? [] : foreignWrapper(cluster, node.name, on)),
    ...missingBinaries(cluster, node, on),
    ...pathProblems(cluster, node, on),
    ...(ownsData ? [] : checkDataDirectory(cluster, node.name, on)),
    ...spaceProblems(cluster, node, on, { hasQuorum: hasQuorum(cluster, observed) }),
    ...serviceProblems(cluster, node, on),
    ...settingsFitProblems(cluster, node, on),
  ]
}

/**
 * `up` applies a change of `paths.config`, but leaves the private keys in the previous directory. The warning must come
 * now, because afterwards no file names that directory.
 */
function formerConfigProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const found = reachedHosts(observed).flatMap(([host, on]) => {
    const config = formerConfigOf(cluster, on)
    return config === undefined ? [] : [{ host, config }]
  })
  return [...Map.groupBy(found, ({ config }) => config)].map(([config, same]) => {
    const { tlsDir, adminDir } = layoutOf({ ...cluster, paths: { ...cluster.paths, config } })
    const hosts = same.map(({ host }) => host)
    // These hosts have reported the path, which is untrusted, so the suggested command must run only on them.
    const on = hosts.length !== cluster.nodes.length && words`--on ${hosts.join(',')}`
    const script = `grep -qsF ${tlsDir}/ /proc/[0-9]*/environ || rm -r ${tlsDir} ${adminDir}`
    return noteOn(hosts.join(', '), {
      message: `the inventory sets paths.config to ${cluster.paths.config}; the private keys in ${tlsDir} and ${adminDir} stay there`,
      next: [
        'after up, delete them; this command keeps them while a member still uses them:',
        `  ${suggest`exec --sudo ${on} -- sh -c ${script}`}`,
      ],
    })
  })
}
