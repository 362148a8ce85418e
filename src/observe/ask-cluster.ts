import { shellFile } from '#base/shell-file.ts'
import { runScript } from '#engine/run-script.ts'
import {
  parseAlarms,
  parseEndpointHealth,
  parseEndpointStatus,
  type Alarm,
  type EndpointStatus,
} from '#etcd/etcdctl-output.ts'
import type { Host, Script } from '#host/host.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from './etcdctl-shell.ts'
import { isHealthy } from './members.ts'
import { reached, type ObservedState } from './state.ts'

/** The answers of one healthy member about the cluster, and about members whose hosts are unreachable. */
export interface ClusterAnswers {
  /** The node that was asked. */
  through: string
  /** Undefined if the member did not answer. */
  alarms: Alarm[] | undefined
  /** The answers of other members, which were queried from the host of `through`, by client URL. */
  others: ReadonlyMap<string, { healthy: boolean; status: EndpointStatus | undefined }>
}

/** Picks the member for a request about the whole cluster. Prefers a healthy one to one that only knows a leader. */
export function memberToAsk(cluster: Cluster, observed: ObservedState): Node | undefined {
  const knowLeader = cluster.nodes.filter(({ name }) => reached(observed, name)?.etcd?.status?.leader !== undefined)
  return knowLeader.find(({ name }) => isHealthy(reached(observed, name))) ?? knowLeader[0]
}

/**
 * Asks the member of `node` for the alarms; etcd lists them through raft, so one member is enough. Also queries health
 * and status at the client URLs in `others` from that host, which works for members that SSH does not reach.
 */
export async function askCluster(
  cluster: Cluster,
  { node, host, others }: { node: Node; host: Host; others: readonly string[] },
  signal: AbortSignal,
): Promise<ClusterAnswers> {
  const script: Script = { text: askScript, args: [...memberAccess(cluster, node), ...others] }
  const { stdout } = await runScript(host, script, { what: 'ask for alarms', signal, timeoutMs: 10_000 })
  return readAsked(node.name, others, stdout)
}

/**
 * Parses the output of ask-cluster.sh, in which each line begins with the request that it answers: `alarms`, `health-N`
 * or `status-N`, where N is an index of `others`.
 */
export function readAsked(through: string, others: readonly string[], stdout: string): ClusterAnswers {
  const lines = stdout.split('\n')
  const answer = (name: string): string =>
    lines
      .filter((line) => line.startsWith(`${name} `))
      .map((line) => line.slice(name.length + 1))
      .join('\n')
  const json = (text: string): string => text.split('\n').findLast((line) => /^[[{]/.test(line)) ?? ''
  return {
    through,
    alarms: parseAlarms(json(answer('alarms'))),
    others: new Map(
      others.map((url, index) => [
        url,
        {
          healthy: parseEndpointHealth(answer(`health-${index}`)),
          status: parseEndpointStatus(json(answer(`status-${index}`))),
        },
      ]),
    ),
  }
}

const askScript = shellFile(import.meta.url, './ask-cluster.sh')
