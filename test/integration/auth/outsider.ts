import { setTimeout as sleep } from 'node:timers/promises'

import { expect } from 'vitest'

import type { Tls } from '../../instruments/grpc.ts'
import type { NodeName } from '../../lab/lab.ts'
import { putByToken, fetchToken } from './clients.ts'

export interface Outsider {
  /** Waits for one more refusal, stops, and expects that no request was served. */
  expectNeverServed(): Promise<void>
  stop(): void
}

/** A client that keeps asking each member without a login, and with each of these outdated passwords. */
export function pollAsOutsider(hosts: readonly NodeName[], tls: Tls, passwords: Record<string, string>): Outsider {
  const served = new Set<string>()
  const end = new AbortController()
  let refusals = 0
  const poll = async (host: NodeName): Promise<void> => {
    for (let answers = 0; !end.signal.aborted; await sleep(answers === 0 ? 50 : 400, undefined, { ref: false }))
      try {
        const answer = await putByToken(host, tls, undefined, '/service/outsider')
        if (answer === 'ok') served.add(`${host} without a login`)
        else if (!/user name is empty|permission denied/.test(answer)) continue
        // A login is expensive, so it is tried at once after each start of the member, and then only now and then.
        for (const [user, password] of answers++ % 20 === 0 ? Object.entries(passwords) : [])
          if ((await fetchToken(host, tls, user, password)) !== undefined) served.add(`${host} as ${user}`)
        refusals++
      } catch {
        answers = 0
      }
  }
  for (const host of hosts) void poll(host)
  return {
    stop: () => end.abort(),
    async expectNeverServed() {
      const enough = refusals + hosts.length
      const isDecided = (): boolean => served.size > 0 || refusals > enough
      // The fault tests run without vitest's runner, which `expect.poll` needs.
      const deadline = Date.now() + 60_000
      while (!isDecided() && Date.now() < deadline) await sleep(50)
      end.abort()
      expect([...served]).toEqual([])
      expect(refusals, 'the refusals of the members').toBeGreaterThan(enough)
    },
  }
}
