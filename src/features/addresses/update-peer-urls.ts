import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import type { DesiredState, EtcdStep, DesiredMember, EtcdChange } from '#desired/state.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Node } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isHealthy, memberOfNode, withPeerUrl, memberList } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { restartStep, restartIfOutdated } from '#steps/rolling-restart.ts'
import { isListedAtNewPeerUrl, listensAtNewUrls } from './stages.ts'

/**
 * When a member moves to another address, etcd's member list must get its new peer URL. This step sets it through a
 * healthy member, for members that no longer serve at their old address. `restartAtNewPeerUrl` handles the others.
 */
export const updatePeerUrls: EtcdStep = {
  name: 'peer URLs of moved members',
  // This step starts only after all earlier changes, such as new certificates, have succeeded on all hosts.
  barrier: true,
  next: (desired, observed) => {
    const { cluster } = desired
    const [healthy] = reachedHosts(observed).filter(([, hostState]) => isHealthy(hostState))
    const healthyNode = cluster.nodes.find(({ name }) => name === healthy?.[0])
    if (healthyNode === undefined) return []
    // The members that have left their old address, but whose new peer URL is not in etcd's list yet.
    const moved = cluster.nodes.filter(
      (each) => hasLeftOldAddress(desired, observed, each) && !isListedAtNewPeerUrl(desired, observed, each),
    )
    return moved.flatMap((each) => {
      const member = memberOfNode(cluster, each.name, observed)
      if (member === undefined) return []
      const url = peerUrl(cluster, each)
      return [
        {
          host: healthyNode.name,
          what: `set the peer URL of ${each.name} to ${url}`,
          why: `etcd has ${member.peerUrls.join(', ')}`,
          script: { text: updatePeerUrlScript, args: [member.id, url, ...memberAccess(cluster, healthyNode)] },
          timeoutMs: 60_000,
          predict: (before: ObservedState) => withPeerUrl(before, member.id, url),
        },
      ]
    })
  },
}

function hasLeftOldAddress(desired: DesiredState, observed: ObservedState, { name, formerly }: Node): boolean {
  const hostState = reached(observed, name)
  // Only a node that moves has `formerly`, its old endpoints.
  if (formerly === undefined || hostState === undefined) return false
  return !isHealthy(hostState) || listensAtNewUrls(desired, hostState.process?.environment, name)
}

const updatePeerUrlScript = shellFile(import.meta.url, '../../steps/scripts/update-peer-url-of.sh')

/**
 * Changes the peer URLs of members, one at a time: the member itself updates etcd's member list, from which the others
 * learn the new URL. Then it restarts and listens there.
 */
export const restartAtNewPeerUrl = restartStep({
  name: 'peer URLs',
  // Restart each member whose process differs from its desired settings.
  ...restartIfOutdated,
  // Restart such a member before the other healthy ones, because they cannot reach it until then.
  isUrgent: isListedButNotListening,
  alter: withPeerUrlUpdate,
})

/** An interrupted run has updated etcd's list, but the member still listens at its previous URL. */
function isListedButNotListening(
  { node, environment }: DesiredMember,
  desired: DesiredState,
  observed: ObservedState,
): boolean {
  const listens = reached(observed, node.name)?.process?.environment['ETCD_LISTEN_PEER_URLS']
  return listens !== environment['ETCD_LISTEN_PEER_URLS'] && isListedAtNewPeerUrl(desired, observed, node)
}

/** Extends the restart of a member, so that it first sets its new peer URL in etcd's member list if that is needed. */
function withPeerUrlUpdate(
  change: EtcdChange,
  member: DesiredMember,
  { cluster }: DesiredState,
  observed: ObservedState,
): EtcdChange {
  const host = member.node.name
  const url = envValues(textOf(member.env.content))['ETCD_INITIAL_ADVERTISE_PEER_URLS']
  if (url === undefined) return change
  const listEntry = memberOfNode(cluster, host, observed)
  if (listEntry?.peerUrls.length === 1 && listEntry.peerUrls[0] === url) return change
  // If etcd's member list is unavailable, take the ID from the member's own status.
  const id = memberList(observed) === undefined ? reached(observed, host)?.etcd?.status?.memberId : listEntry?.id
  if (id === undefined)
    throw new DeployError({
      message: 'its member ID is unknown, so its peer URL cannot be changed',
      host: change.host,
      next: `to see what is wrong with the member: ${suggest`status`}`,
    })
  const { script } = change
  return {
    ...change,
    script: { ...script, text: updateOwnPeerUrlScript + script.text, args: [id, url, ...(script.args ?? [])] },
    predict: (before) => withPeerUrl(change.predict(before), id, url),
  }
}

const updateOwnPeerUrlScript = shellFile(import.meta.url, './update-own-peer-url.sh')

function textOf(content: { kind: string; bytes?: Uint8Array }): string {
  return content.bytes === undefined ? '' : Buffer.from(content.bytes).toString()
}
