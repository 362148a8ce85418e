import { setTimeout as sleep } from 'node:timers/promises'

import { DeployError, HostSilent } from '#base/errors.ts'
import type { Connection } from '#host/host.ts'
import type { NodeName, Node } from '#inventory/model.ts'
import { closeAll } from '#session/connect.ts'
import type { Session } from '#session/session.ts'
import type { AskPerson } from '#ui/ask.ts'
import { namesOf } from './members.ts'

/**
 * A silent host has not answered SSH so far. To save time, `recover` presumes that it is dead, and goes on while the
 * login is still pending. If the host answers after all, both functions throw, and the run begins again.
 */
export interface Silence {
  /** Waits until the first login to each host has failed. */
  waitOut(): Promise<void>
  /**
   * Like `waitOut`, but from then on the hosts count as dead for good. Call it right before the recovery is recorded.
   */
  giveUp(): Promise<void>
}

export interface Watch extends Silence {
  /** A session whose prompts retry the silent hosts while they are open, and are withdrawn if one answers. */
  session: Session
  /** Takes every host for dead that has not answered so far. */
  presumeDead(): void
  /**
   * Call it after the run has failed. Returns the hosts that have answered after all. `wasHasty` says that the first
   * logins had a shortened time-out.
   */
  answered(wasHasty: boolean): Promise<NodeName[]>
}

/**
 * Watches the silent hosts during one attempt at the command. `firstLogins` resolves once each host has been tried.
 *
 * `answeredEarlier` lists the hosts that have already made the run begin again. For them, a refused login no longer
 * counts as an answer: a jump host may refuse every login, and the run would then begin again forever.
 */
export function watchSilentHosts(
  session: Session,
  firstLogins: Promise<void>,
  answeredEarlier: readonly NodeName[],
): Watch {
  const { cluster, ask, reveal } = session
  const connections = session.connections as Map<string, Connection>
  const answeredRetry = new Set<NodeName>()
  const hostIsBack = new AbortController()
  let presumedDead: Node[] = []
  let hasPrompted = false
  let hasGivenUp = false

  const answeredHosts = (): NodeName[] => [
    ...new Set([...namesOf(presumedDead).filter((name) => !isSilent(connections.get(name))), ...answeredRetry]),
  ]

  async function waitOut(): Promise<void> {
    await firstLogins
    if (answeredHosts().length > 0) hostIsBack.abort()
    hostIsBack.signal.throwIfAborted()
  }

  /** Logs in once more, and returns true if the host still does not answer. A host that refuses the login is alive. */
  async function tryAgain({ name, ssh, timeouts }: Node, signal: AbortSignal): Promise<boolean> {
    const { connectAll } = await import('#host/connect.ts')
    const options = { concurrency: 1, signal, timeoutMs: timeouts.connectMs, revealSecret: reveal }
    const tried = await connectAll(new Map([[name, ssh]]), options)
    closeAll(tried)
    signal.throwIfAborted()
    if (didNotAnswer(tried.get(name))) return true
    if (tried.get(name)?.kind !== 'connected' && answeredEarlier.includes(name)) return false
    answeredRetry.add(name)
    hostIsBack.abort()
    return false
  }

  async function retryHostsDuring(question: () => Promise<boolean>): Promise<boolean> {
    const promptClosed = new AbortController()
    const keepTrying = async (node: Node): Promise<void> => {
      do await sleep(1000, undefined, { signal: promptClosed.signal })
      while (await tryAgain(node, promptClosed.signal))
    }
    for (const node of hasGivenUp ? [] : presumedDead) keepTrying(node).catch(() => {})
    hasPrompted = true
    return question().finally(() => promptClosed.abort())
  }

  const asking: AskPerson = {
    ...ask,
    confirm: (question, flag) => retryHostsDuring(() => ask.confirm(question, flag, hostIsBack.signal)),
    typed: (question, expected, flag) => retryHostsDuring(() => ask.typed(question, expected, flag, hostIsBack.signal)),
  }
  return {
    session: { ...session, ask: asking },
    waitOut,
    giveUp: () => waitOut().then(() => void (hasGivenUp = true)),
    presumeDead() {
      for (const { name } of cluster.nodes.filter((node) => !connections.has(node.name)))
        connections.set(name, { kind: 'unreachable', error: new HostSilent({ host: name, message: 'no answer yet' }) })
      presumedDead = cluster.nodes.filter(({ name }) => isSilent(connections.get(name)))
    },
    async answered(wasHasty) {
      if (hasGivenUp) return []
      await firstLogins
      const slow = cluster.nodes.filter(
        ({ name }) => didNotAnswer(connections.get(name)) && !answeredEarlier.includes(name),
      )
      // The first logins were cut short, and no prompt has retried them, so give these hosts their full time once.
      if (wasHasty && !hasPrompted && answeredHosts().length === 0)
        await Promise.all(slow.map((node) => tryAgain(node, session.signal)))
      return answeredHosts()
    },
  }
}

function isSilent(connection: Connection | undefined): boolean {
  return connection?.kind === 'unreachable' && connection.error instanceof HostSilent
}

/** Like `isSilent`, but also true if sshd answers too slowly. False if it has refused the login. */
export function didNotAnswer(connection: Connection | undefined): boolean {
  const error = connection?.kind === 'unreachable' ? connection.error : undefined
  return isSilent(connection) || (error instanceof DeployError && error.code === 'ssh-unreachable')
}
