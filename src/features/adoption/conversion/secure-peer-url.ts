import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { memberOfNode } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'

/**
 * The only member of a cluster may serve its clients with TLS and still have an http peer URL. Changes that URL to
 * https in etcd's member list, which must match the inventory. This is safe, as there are no peers.
 */
export async function securePeerUrl({ cluster, connections, signal }: Session, observed: ObservedState): Promise<void> {
  const [node, ...others] = cluster.nodes
  if (node === undefined || others.length > 0 || cluster.tls.mode === 'off') return
  const member = memberOfNode(cluster, node.name, observed)
  if (member === undefined || !member.peerUrls.some((url) => url.startsWith('http:'))) return
  const script = { text: update, args: [member.id, peerUrl(cluster, node), ...memberAccess(cluster, node)] }
  const options = { what: 'update its peer URL', signal, timeoutMs: 60_000 }
  const { code, stderr } = await runScript(hostOf(connections, node.name), script, options)
  if (code !== 0)
    throw new DeployError({ host: node.name, message: 'its peer URL could not be updated', answered: stderr })
}

const update = shellFile(import.meta.url, '../../../steps/scripts/update-peer-url-of.sh')
