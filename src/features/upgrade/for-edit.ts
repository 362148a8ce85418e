import { suggest } from '#base/suggest.ts'
import { asWarnings } from '#engine/problem.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { lockoutProblems } from '#preflight/releases/lockouts.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { snapshotNote, type FindNeeded } from '#session/operation/for-edit.ts'
import { beginOperation } from '#session/operation/record.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { changedDefaults } from './changed-defaults.ts'
import { checkClusterForUpgrade } from './check-cluster.ts'
import { checkOutdated } from './checks.ts'
import { restartNotes } from './force-raft-snapshot.ts'
import { upgradePathArguments, upgradePathTo } from './upgrade-path.ts'

/** The `upgrade` that leads to the inventory's `version`, unless every member runs it. */
export const neededUpgrade: FindNeeded = (session, allHosts) => {
  const { cluster } = withoutNewNodes(session, allHosts)
  const observed = hostsOf(cluster, allHosts)
  const upgradePath = upgradePathTo(cluster, observed)
  if (upgradePath === undefined) return []
  // An older release may come from an outdated inventory, so `upgrade` accepts it only from its command line.
  const newerMembers = checkOutdated(cluster, observed)
  const finish = suggest`upgrade ${newerMembers.length > 0 && cluster.version}`
  return [
    {
      record: beginOperation({ name: 'upgrade', args: upgradePathArguments(upgradePath), finish }),
      notes: [snapshotNote, ...restartNotes(upgradePath), ...changedDefaults(cluster, upgradePath)],
      check: async (members, current) => [
        ...asWarnings(newerMembers),
        ...releaseProblems(cluster.version),
        ...lockoutProblems(cluster.auth, upgradePath.from, upgradePath.to),
        ...(await checkClusterForUpgrade(members, upgradePath, current)),
      ],
    },
  ]
}
