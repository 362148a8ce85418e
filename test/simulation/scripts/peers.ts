import { isBlocked } from '../model/links.ts'
import { machineAt } from '../model/world.ts'
import { linesOf, type Call } from './call.ts'

/** The output of observe/probe/peers.sh. The model has no names to resolve. */
export function readPeers({ world, machine, args }: Call): string {
  const mode = args.length % 3 === 1 ? args.shift() : undefined
  const lines: string[] = []
  while (mode !== 'names' && args.length >= 3) {
    const [name, address = '', port] = args.splice(0, 3)
    const other = machineAt(world, address)
    const listens = other?.process?.environment['ETCD_LISTEN_PEER_URLS']?.includes(`:${port}`) === true
    lines.push(`${name} ${other === undefined || isBlocked(machine, other) ? 124 : listens ? 0 : mode ? 'refused' : 1}`)
  }
  return linesOf(lines)
}
