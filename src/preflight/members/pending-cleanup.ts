import { suggest } from '#base/suggest.ts'
import { featureFiles, pathsOf } from '#deployed/feature-files.ts'
import { layoutOf } from '#deployed/layout.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import { maintainTimerFiles } from '#deployed/maintain-timer.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import { isSameMember, mayStillBeMember } from '#desired/recorded-members.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster } from '#inventory/model.ts'
import { isRemoved } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { namedByAddress, type RecordedBootstrap, type RemovedHost, type RecordedMember } from '#pki/state.ts'

/**
 * A host outside the inventory that may still have files of the cluster. `since` is the time of its removal. It is
 * absent, and `memberId` is empty, if the node was only deleted from the inventory, and `pki/` still has it as a
 * member.
 */
export type PendingCleanup = Omit<RemovedHost, 'since'> & { since?: string }

interface Records {
  /** The hosts of removed members that have not been cleaned up yet. */
  left: readonly RemovedHost[]
  /** The record of the present cluster, with its members. */
  formed: Pick<RecordedBootstrap, 'members'> | undefined
}

/** Warns of hosts that are not members any more, and still need a cleanup. */
export function pendingCleanupProblems(cluster: Cluster, records: Records, observed: ObservedState): Problem[] {
  return pendingCleanups(cluster, records)
    .filter((each) => hasLeft(cluster, each, observed))
    .map(({ node, since }) =>
      warningOn(node.name, {
        code: 'host-not-cleaned',
        message: `out of the cluster${since === undefined ? '' : ` since ${since.slice(0, 10)}`}, but its host still needs a cleanup: ${cleanupRisk}`,
        next: cleanupAdvice(node),
      }),
    )
}

export const cleanupRisk = 'its timers may still run, etcd would start there at boot, and it has secrets and data'

/**
 * Returns the hosts that need a cleanup. Leaves out an address that is in the inventory again, as the cleanup would
 * harm that node. If only the name is in use again, the host is named by its address.
 */
export function pendingCleanups({ nodes }: Cluster, { left: removedHosts, formed }: Records): PendingCleanup[] {
  const onlyDeletedFromInventory = (formed?.members ?? [])
    .filter((member) => !nodes.some((node) => isSameMember(node, member)))
    .filter((member) => !removedHosts.some(({ node }) => node.peer.address === member.peer.address))
  return [...onlyDeletedFromInventory.map((node) => ({ node, memberId: '' })), ...removedHosts]
    .filter(({ node }) => !nodes.some(({ peer }) => peer.address === node.peer.address))
    .map((each) => (nodes.some(({ name }) => name === each.node.name) ? namedByAddress(each) : each))
}

/** Whether etcd has reported a member list without the member of this host. */
function hasLeft(cluster: Cluster, { node, memberId }: PendingCleanup, observed: ObservedState): boolean {
  return memberId === '' ? !mayStillBeMember(cluster, node, observed) : isRemoved(memberId, observed)
}

/**
 * Advises how to clean up the host of a former member, or to forget it. A `guessed` address was never confirmed and may
 * belong to another machine, so no command connects to it until the user adds it to the inventory.
 */
export function cleanupAdvice({ name, peer, guessed }: RecordedMember): string[] {
  const byAddress = suggest`member remove ${peer.address}`
  if (guessed === true)
    return [
      `to clean it up, add ${name} to the inventory, then: ${suggest`member remove ${name}`}`,
      `to forget it, if it is dead or you have cleaned it up by hand: ${byAddress}`,
    ]
  return [
    ...(name === peer.address ? [] : [`once the host answers: ${suggest`member remove ${name}`}`]),
    `to clean it up, or to forget it if it is dead or you have done that by hand: ${byAddress}`,
  ]
}

/**
 * Returns the shell commands with which an operator cleans up a host as root, below the line `heading`. They run only
 * if our unit file exists, which is removed last, so pasting them again does nothing if the host has another purpose
 * later. The secrets are deleted before the data is renamed, as the data's disk may have failed.
 */
export function manualCleanupAdvice(cluster: HostCluster, heading = 'or by hand, as root there:'): string[] {
  const { data, wal } = cluster.paths
  const layout = layoutOf(cluster)
  const maintain = maintainTimerFiles(cluster)
  const managedMark = `'^# Managed by etcd-deploy for cluster ${cluster.name};'`
  const featureTextFiles = featureFiles().flatMap((files) => pathsOf(files.list(cluster), 'text'))
  // A user's own unit may have the name of one of ours, so the commands remove only those with `managedMark`.
  const units = ['.timer', '.service'].flatMap((ending) => featureTextFiles.filter((path) => path.endsWith(ending)))
  const unitNames = units.map((path) => path.slice(unitFolder.length + 1)).join(' ')
  const maintainNames = [maintain.timer, maintain.service].map((path) => path.slice(unitFolder.length + 1)).join(' ')
  const secrets = [
    layout.tlsDir,
    layout.adminDir,
    layout.stateDir,
    ...(cluster.auth === undefined ? [] : [loginLayoutOf(cluster).dir]),
    ...(cluster.state === undefined ? [] : [`${sharedStatePath(cluster)}*`]),
    ...(cluster.backup === undefined ? [] : featureFiles().flatMap((files) => files.secretPaths?.(cluster) ?? [])),
    maintain.secrets,
  ]
  return [
    heading,
    `  cd ${unitFolder} && grep -q ${managedMark} ${layout.unit} && systemctl disable --now ${cluster.service.name} &&`,
    `    for unit in $(grep -ls ${managedMark} ${unitNames}) ${maintainNames}; do`,
    '      [ ! -e "$unit" ] || { systemctl disable --now "$unit" && rm "$unit"; }; done &&',
    `    rm -rf ${secrets.join(' ')} &&`,
    // Rename the data only if no process has the database open.
    `    ! grep -qs ' ${data}/member/snap/db$' /proc/[0-9]*/maps &&`,
    ...[data, ...(wal === undefined ? [] : [wal])].map(
      (folder) => `    { [ ! -e ${folder}/member ] || mv -T ${folder}/member ${folder}/member.removed; } &&`,
    ),
    `    rm -f ${layout.env} ${layout.unit} && systemctl daemon-reload`,
  ]
}

const unitFolder = '/etc/systemd/system'
