import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Node, NodeName } from '#inventory/model.ts'
import { askCluster, memberToAsk } from '#observe/ask-cluster.ts'
import { isHealthy, memberList } from '#observe/members.ts'
import { hasPeerConnection } from '#observe/network/peer-connections.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { confirmDisruption } from '#session/clients/before.ts'
import type { Disruption } from '#session/clients/disruption.ts'
import { closeAll } from '#session/connect.ts'
import type { BeforeRun } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { warnOfDependents } from '#session/warn-of-dependents.ts'
import { withNodes } from './suspended.ts'

interface Leaving {
  name: NodeName
  id: string
  /** The member's host, if the node has another one now. */
  oldHost?: Node | undefined
}

/**
 * Before a member leaves, names the clients that use only this member. Does nothing if the member serves no clients.
 */
export async function confirmLeaving(
  session: Session,
  { name, id, oldHost, isReplaced = false }: Leaving & { isReplaced?: boolean },
  { observed, resumedRecord }: Pick<BeforeRun, 'observed' | 'resumedRecord'>,
): Promise<void> {
  // The first run has already asked.
  if (resumedRecord !== undefined) return
  warnOfDependents(session, [name], observed, isReplaced ? 'stop' : 'removal')
  if (isHealthy(reached(observed, name))) return confirmDisruption(session, disruptionOf(name, name))
  const member = memberList(observed)?.find((each) => each.id === id)
  if (member === undefined || !(await servesUnobserved(session, member, observed))) return
  if (oldHost !== undefined && (await confirmOnOldHost(session, name, oldHost))) return
  const { what, fix } = disruptionOf(name, name)
  session.emit({
    type: 'warning',
    code: 'clients-unknown',
    host: name,
    message: `${what} at ${member.clientUrls.join(', ')}, and the connected clients are unknown: that host could not be read`,
    next: [...fix],
  })
}

/**
 * Describes the removal for the check of connected clients. `host` is the name under which the member's host is read.
 */
function disruptionOf(name: NodeName, host: NodeName): Disruption {
  return {
    what: `${name} will stop serving`,
    fix: [`a client that knows only ${name} needs the endpoints of the other members: ${suggest`endpoints`}`],
    // What the clients must load anew.
    change: 'endpoints',
    // A client is at risk if all its connections go to this member.
    affects: ({ member }) => member === host,
  }
}

/**
 * Whether a member whose host was not read still serves clients. It asks through another member, but only if a peer is
 * connected to it, as a dead host would cost a timeout.
 */
async function servesUnobserved(
  { cluster, connections, signal }: Session,
  { id, peerUrls, clientUrls: others }: MemberEntry,
  observed: ObservedState,
): Promise<boolean> {
  const node = memberToAsk(cluster, observed)
  if (node === undefined || !hasPeerConnection(observed, peerUrls)) return false
  const request = { node, host: hostOf(connections, node.name), others }
  const asked = await askCluster(cluster, request, signal).catch(() => undefined)
  signal.throwIfAborted()
  return [...(asked?.others.values() ?? [])].some(({ healthy, status }) => healthy && status?.memberId === id)
}

/**
 * Logs in to the member's old host, which alone knows its clients, and asks the user about them. Returns false if no
 * login works there without a question.
 */
async function confirmOnOldHost(session: Session, name: NodeName, old: Node): Promise<boolean> {
  const { signal, reveal, watched } = session
  const { connectAll } = await import('#host/connect.ts')
  const options = { concurrency: 1, signal, timeoutMs: connectMs, revealSecret: reveal }
  const opened = await connectAll(new Map([[old.name, old.ssh]]), options)
  try {
    if (opened.get(old.name)?.kind !== 'connected') return false
    const connections = new Map([...session.connections, ...opened])
    await confirmDisruption({ ...withNodes(session, [old]), connections }, disruptionOf(name, old.name))
    // `confirmDisruption` has just added an entry to `watched`, to check later that the clients have come back. The old
    // host's connection is about to close, so let it look at the members that stay.
    for (const step of watched.slice(-1)) step.session = session
    return true
  } finally {
    closeAll(opened)
  }
}

const connectMs = 5000
