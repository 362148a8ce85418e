import type { Connection } from '#host/host.ts'
import type { Machine } from '#inventory/model.ts'
import { connectToAll, type Connecting } from './connect.ts'
import type { Session } from './session.ts'

/** What a command needs to reach machines besides the hosts of its members, such as those of clients. */
export interface MachineContext extends Pick<Session, 'cluster' | 'state' | 'connections' | 'emit' | 'signal'> {
  /** Logs in to machines that are not nodes. */
  connect(machines: Machine[]): Promise<ReadonlyMap<string, Connection>>
}

export function machineContext(
  session: Pick<Session, 'cluster' | 'state' | 'connections'> & Connecting,
): MachineContext {
  return { ...session, connect: (nodes) => connectToAll({ ...session.cluster, nodes }, undefined, session) }
}
