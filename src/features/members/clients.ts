import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Node, NodeName } from '#inventory/model.ts'
import { askCluster, memberToAsk } from '#observe/ask-cluster.ts'
import { isHealthy, memberList } from '#observe/members.ts'
import { hasPeerConnection } from '#observe/network/peer-connections.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { confirmCut } from '#session/clients/before.ts'
import type { Cut } from '#session/clients/cut.ts'
import { closeAll } from '#session/connect.ts'
import type { BeforeRun } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { withNodes } from './suspended.ts'

interface Leaving {
  name: NodeName
  id: string
  /** The member's host, if the node has another one now. */
  oldHost?: Node | undefined
}

/** Names the clients that use only this member, before it leaves. A member that does not serve has none to lose. */
export async function confirmLeaving(
  session: Session,
  { name, id, oldHost }: Leaving,
  { observed, own }: Pick<BeforeRun, 'observed' | 'own'>,
): Promise<void> {
  if (own !== undefined) return
  if (isHealthy(reached(observed, name))) return confirmCut(session, cutOf(name, name))
  const member = memberList(observed)?.find((each) => each.id === id)
  if (member === undefined || !(await servesUnobserved(session, member, observed))) return
  if (oldHost !== undefined && (await confirmOnOldHost(session, name, oldHost))) return
  const { what, fix } = cutOf(name, name)
  session.emit({
    type: 'warning',
    code: 'clients-unknown',
    host: name,
    message: `${what} at ${member.clientUrls.join(', ')}, and the connected clients are unknown: that host could not be read`,
    next: [...fix],
  })
}

function cutOf(name: NodeName, host: NodeName): Cut {
  return {
    what: `${name} will stop serving`,
    fix: [`a client that knows only ${name} needs the endpoints of the other members: ${suggest`endpoints`}`],
    change: 'endpoints',
    hits: ({ member }) => member === host,
  }
}

/** Asks through another member, but only about a connected one: a dead host would cost a time-out. */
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

/** Only its own host knows the clients of a member. Returns false if no login works there without a question. */
async function confirmOnOldHost(session: Session, name: NodeName, old: Node): Promise<boolean> {
  const { signal, reveal, watched } = session
  const { connectAll } = await import('#host/connect.ts')
  const options = { concurrency: 1, signal, timeoutMs: connectMs, revealSecret: reveal }
  const opened = await connectAll(new Map([[old.name, old.ssh]]), options)
  try {
    if (opened.get(old.name)?.kind !== 'connected') return false
    const connections = new Map([...session.connections, ...opened])
    await confirmCut({ ...withNodes(session, [old]), connections }, cutOf(name, old.name))
    // The clients must come back to the members that stay.
    for (const step of watched.slice(-1)) step.session = session
    return true
  } finally {
    closeAll(opened)
  }
}

const connectMs = 5000
