import { readPeerPorts } from '#observe/parse/network.ts'
import { portsScript, type NamedPort } from '#observe/probe/host.ts'
import type { ObservedPeerPort } from '#observe/state.ts'
import { readLines, type RecordingSource } from './source.ts'

/** Connects from this host to the ports. Returns the names of those whose result is not among the `expected` ones. */
export async function readBlockedPorts(
  source: RecordingSource,
  ports: readonly NamedPort[],
  expected: readonly ObservedPeerPort[],
): Promise<string[]> {
  const lines: string[] = []
  await readLines(source, 'connect to the other members', portsScript('ports', ports), (line) => void lines.push(line))
  const { peerPorts } = readPeerPorts({ peers: { code: 0, stdout: lines.join('\n'), firstLineAtMs: 0 } })
  return ports.map(({ name }) => name).filter((name) => !expected.includes(peerPorts?.get(name) ?? 'open'))
}
