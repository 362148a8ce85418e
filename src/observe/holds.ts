import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { hostValueSchemas as is, parseJson } from './parse/values.ts'
import { reachedHosts, type ObservedHost, type ObservedState, type ReachedHost } from './state.ts'

/** A person keeps a member stopped, until `start --on` names it. */
export interface Hold {
  /** The user and the machine of the controller. */
  by: string
  /** RFC 3339. Empty if it is unknown. */
  since: string
  reason: string
}

export const maxReasonLength = 200

/** Stands for the host of a held member in a run that must leave it alone, whether or not it answers. */
export class MemberHeld extends DeployError {
  readonly hold: Hold
  /** What was really observed. */
  readonly hostState: ObservedHost | undefined

  constructor(host: NodeName, hold: Hold, hostState?: ObservedHost) {
    const next = `to end the hold: ${suggest`start --on ${host}`}`
    super({ code: 'member-held', host, message: `it is ${holdText(hold)}`, next, exitCode: exitCode.refused })
    this.hold = hold
    this.hostState = hostState
  }
}

export function holdText({ by, since, reason }: Hold): string {
  return `held by ${by}${since && ` since ${since}`}: ${reason}`
}

/**
 * Returns the holds of the nodes. A host that answers decides its own. For the others, most of the members' hosts must
 * agree, as one of them may have missed the end of the hold, or may lie to hide a failure.
 */
export function holdsIn(cluster: Cluster, observed: ObservedState): Map<NodeName, Hold> {
  const members = reachedHosts(observed).flatMap(([, hostState]) => (hostState.formed === undefined ? [] : hostState))
  // No run updates the copies on held hosts.
  const notHeld = members.filter((hostState) => ownHold(cluster, hostState) === undefined)
  const copies = (notHeld.length > 0 ? notHeld : members).map((hostState) => holdsOfOthers(cluster, hostState))
  const holdOf = (name: NodeName): Hold | undefined => {
    const hostState = observed.hosts.get(name)
    if (hostState?.kind === 'reached') return ownHold(cluster, hostState)
    if (hostState?.error instanceof MemberHeld) return hostState.error.hold
    const known = copies.flatMap((copy) => copy.get(name) ?? [])
    return 2 * known.length > copies.length ? known[0] : undefined
  }
  return new Map(
    cluster.nodes.flatMap(({ name }) => {
      const hold = holdOf(name)
      return hold === undefined ? [] : [[name, hold] as const]
    }),
  )
}

/**
 * Makes the hosts of held members look unreachable, except those in `included`. No step then changes them, no check
 * objects to the work that goes on there, and their members count as failed for the quorum.
 */
export function withoutHeld(
  cluster: Cluster,
  observed: ObservedState,
  included: readonly NodeName[] = [],
): ObservedState {
  const hidden = [...holdsIn(cluster, observed)].filter(
    ([name]) => observed.hosts.has(name) && !included.includes(name) && hiddenHold(observed, name) === undefined,
  )
  if (hidden.length === 0) return observed
  const hosts = new Map(observed.hosts)
  for (const [name, hold] of hidden)
    hosts.set(name, { kind: 'unreachable', error: new MemberHeld(name, hold, observed.hosts.get(name)) })
  return { ...observed, hosts }
}

/** Returns what `withoutHeld` has put in the place of this host. */
export function hiddenHold(observed: ObservedState, name: NodeName): MemberHeld | undefined {
  const hostState = observed.hosts.get(name)
  return hostState?.kind === 'unreachable' && hostState.error instanceof MemberHeld ? hostState.error : undefined
}

/** The drop-in alone keeps the member stopped, so it counts even if its record is damaged. */
export function ownHold(cluster: Cluster, { added }: ReachedHost): Hold | undefined {
  const dropIn = added.dropIns.find(({ path }) => path === layoutOf(cluster).hold)
  if (dropIn === undefined) return undefined
  const record = /^# (\{.*)$/m.exec(dropIn.text)?.[1] ?? ''
  return parseJson(holdSchema, record) ?? { by: 'someone', since: '', reason: 'its record cannot be read' }
}

/** This host's copy of the holds of the other members. */
export function holdsOfOthers(cluster: Cluster, { files }: ReachedHost): Map<NodeName, Hold> {
  const entries = parseJson(copySchema, files.get(layoutOf(cluster).holdsOfOthers)?.text ?? '') ?? []
  return new Map(entries.map(({ node, ...hold }) => [node, hold]))
}

const holdSchema = is.object({
  by: is.controller,
  since: is.time.or(is.literal('')),
  reason: is.text.transform((text) => text.replaceAll(/[\p{Zl}\p{Zp}]/gu, '').slice(0, maxReasonLength)),
})
const copySchema = is.list(holdSchema.extend({ node: is.name }))
