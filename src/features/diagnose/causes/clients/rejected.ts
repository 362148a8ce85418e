import { suggest } from '#base/suggest.ts'
import { explainRejection, rejectionReasons, type RejectionReason } from '#observe/clients/rejections.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { countOf, hostsOf, type Facts, type Sign } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import { rejectedBursts } from '../../signs/rejections.ts'
import { amountOf, clockText, listText } from '../../wording.ts'

export const clientRejected: Cause = {
  finding: 'client-rejected',
  isLatent: true,
  isGrave: true,
  find: (facts) =>
    rejectionReasons.flatMap((reason): Suspect[] => {
      const rejected = facts.signs('client-rejected').filter(({ name }) => name === reason)
      const isProbe = (sign: Sign): boolean => explainRejection(reason).mayBeProbe && !isAbsentClient(facts, sign)
      return [...Map.groupBy(rejected, isProbe)].flatMap(([isHarmless, signs]) =>
        suspectsOf(facts, reason, signs, isHarmless),
      )
    }),
  next: () => [
    `if it concerns all clients or only one member, check the certificates of the members: ${suggest`status`}`,
  ],
}

/** If the client at an address is connected, a caller without a certificate is another program. */
function isAbsentClient({ recording: { cutOffClients, hosts } }: Facts, { address = '' }: Sign): boolean {
  if (cutOffClients?.includes(address) !== true) return false
  return !hosts.some(({ sample }) => sample?.clients.some((each) => each.address === address && each.connections > 0))
}

function suspectsOf(facts: Facts, reason: RejectionReason, rejected: readonly Sign[], isHarmless: boolean): Suspect[] {
  const { why, fix, mayBeProbe } = explainRejection(reason)
  const spans = rejectedBursts(facts, rejected)
  const signs = spans.flatMap(({ items }) => items)
  const clients = ranked(
    Map.groupBy(signs, ({ address }) => address),
    ([, own]) => countOf(own),
  )
  const lines = clients.map(([address, own]) => {
    const times = `from ${clockText(own[0]?.atMs ?? 0)} to ${clockText(own.at(-1)?.atMs ?? 0)}`
    return `${listText(hostsOf(own))} rejected ${amountOf(countOf(own), 'connection')} of ${address}, ${times}`
  })
  const others =
    clients.length > 1 ? `, like ${amountOf(clients.length - 1, isHarmless ? 'other caller' : 'other client')}` : ''
  const evidence = [
    ...lines.slice(0, 10),
    mayBeProbe && 'a monitor or a health check of a load balancer can look the same, and needs no fix',
  ]
  return spans.map((span) => ({
    span,
    hosts: hostsOf(signs),
    certainty: mayBeProbe ? 'likely' : 'certain',
    subject: `${reason} ${isHarmless}`,
    isHarmless,
    message: `${isHarmless ? 'a caller' : 'the client'} at ${clients[0]?.[0]} ${why}${others}`,
    evidence,
    next: [isHarmless ? `if it is a client, ${fix}` : fix],
  }))
}
