import { layoutOf } from '#deployed/layout.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import { concerns, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reached, withFiles, withHost, type ObservedState } from '#observe/state.ts'
import { checkCopiedData } from '#preflight/data/copied.ts'
import { etcdAuthProblems } from '#preflight/etcd-auth.ts'
import { preflight } from '#preflight/hosts.ts'
import { quotaProblems } from '#preflight/quota.ts'

/**
 * Returns the reasons for which the conversion's own run, and any later command, would refuse these hosts. Ignores a
 * missing login and missing programs, because the conversion provides both before that run.
 */
export function checkUnmanagedHosts(cluster: Cluster, names: Iterable<NodeName>, current: ObservedState): Problem[] {
  const selectedNodes = new Set([...names].filter((name) => reached(current, name)?.found !== undefined))
  const { etcd, etcdctl } = layoutOf(cluster)
  const program = { type: 'file', mode: 0o755, owner: 'root', group: 'root', size: 0, modifiedS: 0 } as const
  const observed = [...selectedNodes].reduce(
    (state, name) =>
      withHost(state, name, (host) =>
        areInstalled(cluster, host)
          ? {
              files: withFiles(host, [
                [etcd, program],
                [etcdctl, program],
              ]),
            }
          : {},
      ),
    current,
  )
  const loginErrorCodes = new Set(etcdAuthProblems(cluster, observed).map(({ error }) => error.code))
  return [
    ...preflight(cluster, observed, { isFormed: true, on: selectedNodes }),
    ...quotaProblems(cluster, observed),
    ...checkCopiedData(cluster, observed),
  ].filter(
    (problem) =>
      problem.warning !== true && concerns(problem, selectedNodes) && !loginErrorCodes.has(problem.error.code),
  )
}
