import { DeployError } from '#base/errors.ts'
import type { RunEvent } from '#engine/events.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster, Node, RevealSecret } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ObservedHost } from '#observe/state.ts'
import { systemProblems } from '#preflight/system.ts'
import { closeAll, connectToAll } from '#session/connect.ts'
import type { CommonOptions } from '#session/options.ts'
import type { AskPerson } from '#ui/ask.ts'

export interface TriedHost {
  host: string
  /** `deploy@10.0.0.1:22` */
  where: string
  architecture: string
  systemd: number
}

export interface Trying {
  options: CommonOptions
  ask: AskPerson
  reveal: RevealSecret
  signal: AbortSignal
  print(line: string): void
}

/** Checks SSH, root access and the operating system of all hosts. It changes nothing on them. */
export async function tryHosts(
  cluster: Cluster,
  { options, ask, reveal, signal, print }: Trying,
): Promise<{ ready: TriedHost[]; problems: DeployError[] }> {
  const emit = (event: RunEvent): void => {
    if (event.type === 'command' && options.verbose === true)
      print(`${event.host}: ${event.what}, ${event.durationMs} ms`)
  }
  const connections = await connectToAll(cluster, undefined, { command: 'init', options, emit, ask, reveal, signal })
  try {
    const observed = await observeHosts({ cluster, connections, signal, emit })
    const tried = cluster.nodes.map((node) =>
      testResult(node, connections.get(node.name), observed.hosts.get(node.name)),
    )
    return {
      ready: tried.flatMap((each) => ('where' in each ? each : [])),
      problems: tried.flatMap((each) => ('where' in each ? [] : each.problems)),
    }
  } finally {
    closeAll(connections)
  }
}

function testResult(
  node: Node,
  connection: Connection | undefined,
  observed: ObservedHost | undefined,
): TriedHost | { problems: DeployError[] } {
  if (connection?.kind !== 'connected') return { problems: [asDeployError(node, connection?.error)] }
  if (observed?.kind !== 'reached') return { problems: [asDeployError(node, observed?.error)] }
  const problems = systemProblems(node, observed).map(({ error }) => error)
  if (problems.length > 0) return { problems }
  const { architecture = '', systemd } = observed
  return { host: node.name, where: connection.host.target, architecture, systemd }
}

function asDeployError({ name }: Node, error: Error | undefined): DeployError {
  if (error instanceof DeployError) return error
  return new DeployError({ host: name, message: error?.message ?? 'could not be reached', cause: error })
}
