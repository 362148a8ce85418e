import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { Node } from '#inventory/model.ts'
import { withHost, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import type { HostCheck } from './model.ts'

export async function readRoundTrips(
  { cluster, connections, signal }: Session,
  { name: host }: Node,
): Promise<HostCheck['roundTripsMs']> {
  const others = cluster.nodes.filter(({ name }) => name !== host)
  const args = others.flatMap(({ name, peer }) => [name, peer.address, String(peer.port)])
  const what = 'measure the round trips'
  const script = { text, args }
  const { code, stdout, stderr } = await runScript(hostOf(connections, host), script, {
    what,
    signal,
    timeoutMs: 60_000,
  })
  if (code !== 0) {
    const next = 'fix the cause above, and run the command again'
    throw new DeployError({ host, message: 'the network cannot be measured', tried: what, answered: stderr, next })
  }
  return Object.fromEntries(others.map(({ name }) => [name, medianMs(stdout, name)]))
}

const text = shellFile(import.meta.url, './round-trips.sh')

/** The median ignores a lost packet or a busy moment. */
export function medianMs(output: string, peer: string): number | null {
  const times = output.split('\n').flatMap((line) => {
    const [name, time, unit] = line.split(' ')
    return name === peer ? [Number(time) * (unit === 's' ? 1000 : 1)] : []
  })
  return times.toSorted((a, b) => a - b)[Math.floor(times.length / 2)] ?? null
}

/** Reads the hosts' clocks with a separate short command, because its duration is the error of the measurement. */
export async function withExactClocks(
  { cluster, connections, signal }: Session,
  observed: ObservedState,
): Promise<ObservedState> {
  const clocks = await Promise.all(
    cluster.nodes.map(async ({ name }) => {
      const options = { what: 'read the clock', signal, timeoutMs: 15_000 }
      const earliestMs = Date.now()
      const { stdout } = await runScript(hostOf(connections, name), { text: 'date +%s.%N' }, options)
      return { name, clock: { hostMs: Number(stdout) * 1000, earliestMs, latestMs: Date.now() } }
    }),
  )
  return clocks.reduce((all, { name, clock }) => withHost(all, name, () => ({ clock })), observed)
}
