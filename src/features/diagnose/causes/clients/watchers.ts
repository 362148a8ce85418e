import { bytesText, countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { rate } from '../../facts.ts'
import { busiest } from '../../load.ts'
import { numberText } from '../../wording.ts'

/** Finds watches that lag, pile up or send very many events during the sample, the measurement at `facts.now`. */
export const watchers: Cause = {
  finding: 'watchers',
  find: (facts) =>
    facts.hosts.flatMap((host): Suspect[] => {
      if (host.before === undefined || host.after === undefined) return []
      const { watchers: count, slowWatchers, memoryBytes, startedAtS, descriptors } = host.after.figures
      // A watch from an old revision is slow for a moment, and all clients watch again after a restart.
      const isLagging = Math.min(host.before.figures.slowWatchers, slowWatchers) > 0
      const isSettled = facts.now.fromMs - 1000 * startedAtS > 10_000
      const grows =
        (count >= 20_000 && rate(host, 'watchers') >= 1) || (isSettled && count >= 2000 && rate(host, 'watchers') >= 20)
      // A leak may pause during the sample, so also compare watches with connections. Each connection has a descriptor,
      // and no correct client needs hundreds of watches on one.
      const isLeak = grows || (count >= 10_000 && count >= 100 * descriptors)
      const sendsTooMuch = rate(host, 'watchEvents') >= 10_000 && facts.clientsSuffer(facts.now, host.name)
      if (!isLagging && !isLeak && !sendsTooMuch) return []
      const client = busiest(host, 'queuedBytes') ?? busiest(host, 'sentBytes') ?? busiest(host, 'connections')
      const evidence = [
        `it has ${numberText(count)} watches, ${numberText(host.before.figures.watchers)} before the sample, and ${numberText(slowWatchers)} lag`,
        `it sends ${numberText(rate(host, 'watchEvents'))} events a second, and holds ${bytesText(memoryBytes)}`,
        client && `its busiest client is ${client.address}, with ${countText(client.connections, 'connection')}`,
      ]
      const message = isLagging
        ? `watches on ${host.name} do not keep up with the changes`
        : `watches pile up on ${host.name}`
      return [{ span: facts.now, hosts: [host.name], certainty: isLagging ? 'certain' : 'likely', message, evidence }]
    }),
  next: () => [
    'restart that client; it must read its events, share its watches, and cancel those that it no longer needs',
  ],
}
