import type { Run } from '../instruments/run-cli.ts'
import { leadership } from '../integration/support/cluster.ts'
import { eventsOf, stoppedMembers } from '../integration/support/run-events.ts'
import { untilHealthy } from '../integration/support/until-healthy.ts'
import { onHost } from '../lab/lab.ts'
import { hosts } from './fault-cluster.ts'

/** Counts the elections during several runs by the terms that they begin, because members reset their own counters at a restart. */
export class Elections {
  readonly #sinceS = Math.floor(Date.now() / 1000)
  #firstTerm: number | undefined
  #due = 0

  async during(run: () => Promise<Run>): Promise<Run> {
    const { leader, term } = await leadershipNow()
    this.#firstTerm ??= term
    const ended = await run()
    // A leader that is removed hands over without being stopped before.
    const leaves = eventsOf(ended, 'change-begin').some(({ what }) => what === `remove ${leader} from the cluster`)
    this.#due += electionsDue(stoppedMembers(ended), leader) + (leaves ? 1 : 0)
    return ended
  }

  /** Returns how many elections happened in addition to the unavoidable ones. */
  async needless(): Promise<number> {
    const { term } = await leadershipNow()
    return term - (this.#firstTerm ?? term) - this.#due
  }

  /** etcd logs each write to its disk that takes over a second, which is enough for an election. */
  async hasDiskStalled(): Promise<boolean> {
    const search = `journalctl -q --since @${this.#sinceS} | grep -q 'slow fdatasync'`
    return (await Promise.all(hosts.map((host) => onHost(host, search)))).some(({ code }) => code === 0)
  }
}

/**
 * Returns how many elections are unavoidable if these members are stopped one after the other. Each pass over all members costs one,
 * because the leader restarts last.
 */
export function electionsDue(down: readonly string[], leader: string): number {
  const rounds = Math.max(0, ...down.map((name) => down.filter((each) => each === name).length))
  return rounds <= 1 && !down.includes(leader) ? 0 : rounds
}

async function leadershipNow(): Promise<{ leader: string; term: number }> {
  let current = { leader: '', term: 0 }
  let attempts = 0
  await untilHealthy(async () => {
    // A killed run may have left a host without its member or its etcdctl.
    current = await leadership(hosts[attempts++ % hosts.length] ?? 'node1', { waitS: 1 })
    return true
  })
  return current
}
