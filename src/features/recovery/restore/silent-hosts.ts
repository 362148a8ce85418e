import { setTimeout as sleep } from 'node:timers/promises'

import { DeployError, HostSilent } from '#base/errors.ts'
import type { Connection } from '#host/host.ts'
import type { NodeName, Node } from '#inventory/model.ts'
import { closeAll } from '#session/connect.ts'
import type { Session } from '#session/session.ts'
import type { AskPerson } from '#ui/ask.ts'
import { namesOf } from './members.ts'

// `recover` does its work while it waits for the dead hosts. If one answers after all, the run begins again.

/** Both functions throw if a host has answered. */
export interface Silence {
  /** Waits until the first login to each host has failed. */
  waitOut(): Promise<void>
  /** Call it last before the record is written. From then on, the hosts count as dead. */
  giveUp(): Promise<void>
}

export interface Watch extends Silence {
  /** Its questions try the hosts again while they are open, and are withdrawn if one answers. */
  session: Session
  /** Takes every host for dead that has not answered so far. */
  presumeDead(): void
  /** After a failure: the hosts that have answered. `wasHasty`: slow hosts have not had their full time yet. */
  answered(wasHasty: boolean): Promise<NodeName[]>
}

/** `seenBefore`: the hosts that have ended an earlier round. Their jump host may refuse each login without a prompt. */
export function watchSilentHosts(session: Session, firstLogins: Promise<void>, seenBefore: readonly NodeName[]): Watch {
  const { cluster, ask, reveal } = session
  const connections = session.connections as Map<string, Connection>
  const answeredLater = new Set<NodeName>()
  const hostIsBack = new AbortController()
  let watched: Node[] = []
  let wasAsked = false
  let hasGivenUp = false

  const back = (): NodeName[] => [
    ...new Set([...namesOf(watched).filter((name) => !isSilent(connections.get(name))), ...answeredLater]),
  ]

  async function waitOut(): Promise<void> {
    await firstLogins
    if (back().length > 0) hostIsBack.abort()
    hostIsBack.signal.throwIfAborted()
  }

  /** Returns true if another try makes sense. A host that refuses the login is alive. */
  async function tryAgain({ name, ssh, timeouts }: Node, signal: AbortSignal): Promise<boolean> {
    const { connectAll } = await import('#host/connect.ts')
    const options = { concurrency: 1, signal, timeoutMs: timeouts.connectMs, revealSecret: reveal }
    const tried = await connectAll(new Map([[name, ssh]]), options)
    closeAll(tried)
    signal.throwIfAborted()
    if (isUnreached(tried.get(name))) return true
    if (tried.get(name)?.kind !== 'connected' && seenBefore.includes(name)) return false
    answeredLater.add(name)
    hostIsBack.abort()
    return false
  }

  async function whileTrying(question: () => Promise<boolean>): Promise<boolean> {
    const closed = new AbortController()
    const keepTrying = async (node: Node): Promise<void> => {
      do await sleep(1000, undefined, { signal: closed.signal })
      while (await tryAgain(node, closed.signal))
    }
    for (const node of hasGivenUp ? [] : watched) keepTrying(node).catch(() => {})
    wasAsked = true
    return question().finally(() => closed.abort())
  }

  const asking: AskPerson = {
    ...ask,
    confirm: (question, flag) => whileTrying(() => ask.confirm(question, flag, hostIsBack.signal)),
    typed: (question, expected, flag) => whileTrying(() => ask.typed(question, expected, flag, hostIsBack.signal)),
  }
  return {
    session: { ...session, ask: asking },
    waitOut,
    giveUp: () => waitOut().then(() => void (hasGivenUp = true)),
    presumeDead() {
      for (const { name } of cluster.nodes.filter((node) => !connections.has(node.name)))
        connections.set(name, { kind: 'unreachable', error: new HostSilent({ host: name, message: 'no answer yet' }) })
      watched = cluster.nodes.filter(({ name }) => isSilent(connections.get(name)))
    },
    async answered(wasHasty) {
      if (hasGivenUp) return []
      await firstLogins
      const slow = cluster.nodes.filter(({ name }) => isUnreached(connections.get(name)) && !seenBefore.includes(name))
      if (wasHasty && !wasAsked && back().length === 0)
        await Promise.all(slow.map((node) => tryAgain(node, session.signal)))
      return back()
    },
  }
}

function isSilent(connection: Connection | undefined): boolean {
  return connection?.kind === 'unreachable' && connection.error instanceof HostSilent
}

/** Also true if sshd answers too slowly, but false if it has refused the login. */
export function isUnreached(connection: Connection | undefined): boolean {
  const error = connection?.kind === 'unreachable' ? connection.error : undefined
  return isSilent(connection) || (error instanceof DeployError && error.code === 'ssh-unreachable')
}
