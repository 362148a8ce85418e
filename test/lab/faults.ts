import { docker } from './docker.ts'
import { labHost, type HostName } from './hosts.ts'
import { endShells, hostOutput } from './on-host.ts'
import { LabError } from './process.ts'

/** `in` blocks the port for other hosts, `out` blocks connections from this host to others. Loopback always works. */
export type Direction = 'in' | 'out' | 'both'

/** Drops packets without an answer, like a firewall or a cut cable. This also affects open connections. */
export async function cutPort(name: HostName, port: number, direction: Direction = 'both'): Promise<void> {
  const rules: string[] = []
  for (const tables of ['iptables', 'ip6tables']) {
    if (direction !== 'out') rules.push(`${tables} -w -I ${chain.in} ! -i lo -p tcp --dport ${port} -j DROP`)
    if (direction !== 'in') rules.push(`${tables} -w -I ${chain.out} ! -o lo -p tcp --dport ${port} -j DROP`)
  }
  await hostOutput(name, `${chains(':')}\n${rules.join('\n')}`)
}

/** Undoes every `cutPort` on this host. */
export async function healPorts(name: HostName): Promise<void> {
  await hostOutput(name, chains('$tables -w -F $chain'))
}

/** Freezes the host: it keeps its connections, but does not answer. */
export async function pauseHost(name: HostName): Promise<void> {
  endShells(name)
  // With cgroup v1, runc gives up while a process waits for its disk.
  for (let tries = 0; tries < 20; tries++) if ((await docker(['pause', labHost(name).container])).code === 0) return
  await mustDocker('pause', name)
}

export async function unpauseHost(name: HostName): Promise<void> {
  await mustDocker('unpause', name)
}

/** Stops the host at once. Unlike `cutPower`, this loses nothing of its page cache. */
export async function killHost(name: HostName): Promise<void> {
  endShells(name)
  await mustDocker('kill', name)
}

/** Boots the host with its own disk. */
export async function startHost(name: HostName): Promise<void> {
  await mustDocker('start', name)
}

const chain = { in: 'LAB_IN', out: 'LAB_OUT' }

/** Uses separate chains, so that `healPorts` does not touch other rules. `known` is the command for a chain that already exists. */
function chains(known: string): string {
  return `set -e
for tables in iptables ip6tables; do
  for pair in INPUT:${chain.in} OUTPUT:${chain.out}; do
    hook=\${pair%%:*} chain=\${pair##*:}
    $tables -w -N $chain 2>/dev/null || ${known}
    $tables -w -C $hook -j $chain 2>/dev/null || $tables -w -I $hook -j $chain
  done
done`
}

async function mustDocker(verb: string, name: HostName): Promise<void> {
  const { code, stderr } = await docker([verb, labHost(name).container])
  if (code !== 0) throw new LabError(`docker ${verb} ${name}: ${stderr.trim()}`)
}
