import { suggest } from '#base/suggest.ts'
import { explainRejection, rejectionReasons, type RejectionReason } from '#observe/clients/rejections.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { signCount, hostsOfSigns, type DiagnosisFacts, type LoggedSign } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import { rejectedBursts } from '../../signs/rejections.ts'
import { amountOf, clockText, listText } from '../../wording.ts'

/**
 * Finds callers whose TLS connections etcd has rejected. Those that may be only a health check (a probe) are reported
 * as harmless. A rejection explains no slow request (`isLatent`), but makes its client fail (`isGrave`).
 */
export const clientRejected: Cause = {
  finding: 'client-rejected',
  isLatent: true,
  isGrave: true,
  find: (facts) =>
    rejectionReasons.flatMap((reason): Suspect[] => {
      const rejected = facts.signs('client-rejected').filter(({ name }) => name === reason)
      const isProbe = (sign: LoggedSign): boolean => explainRejection(reason).mayBeProbe && !isAbsentClient(facts, sign)
      return [...Map.groupBy(rejected, isProbe)].flatMap(([isHarmless, signs]) =>
        suspectsOf(facts, reason, signs, isHarmless),
      )
    }),
  next: () => [
    `if it concerns all clients or only one member, check the certificates of the members: ${suggest`status`}`,
  ],
}

/**
 * Whether the rejected address is that of a client that a command has recently cut off, and has no connection now. If
 * that client is connected, the rejected caller is another program on its machine.
 */
function isAbsentClient(
  { recording: { cutOffClients, hosts } }: DiagnosisFacts,
  { address = '' }: LoggedSign,
): boolean {
  if (cutOffClients?.includes(address) !== true) return false
  return !hosts.some(({ sample }) => sample?.clients.some((each) => each.address === address && each.connections > 0))
}

function suspectsOf(
  facts: DiagnosisFacts,
  reason: RejectionReason,
  rejected: readonly LoggedSign[],
  isHarmless: boolean,
): Suspect[] {
  const { why, fix, mayBeProbe } = explainRejection(reason)
  const spans = rejectedBursts(facts, rejected)
  const signs = spans.flatMap(({ items }) => items)
  const clients = ranked(
    Map.groupBy(signs, ({ address }) => address),
    ([, clientSigns]) => signCount(clientSigns),
  )
  const lines = clients.map(([address, clientSigns]) => {
    const times = `from ${clockText(clientSigns[0]?.atMs ?? 0)} to ${clockText(clientSigns.at(-1)?.atMs ?? 0)}`
    return `${listText(hostsOfSigns(clientSigns))} rejected ${amountOf(signCount(clientSigns), 'connection')} of ${address}, ${times}`
  })
  const others =
    clients.length > 1 ? `, like ${amountOf(clients.length - 1, isHarmless ? 'other caller' : 'other client')}` : ''
  const evidence = [
    ...lines.slice(0, 10),
    mayBeProbe && 'a monitor or a health check of a load balancer can look the same, and needs no fix',
  ]
  return spans.map((span) => ({
    span,
    hosts: hostsOfSigns(signs),
    certainty: mayBeProbe ? 'likely' : 'certain',
    // Each subject becomes a separate finding.
    subject: `${reason} ${isHarmless}`,
    isHarmless,
    message: `${isHarmless ? 'a caller' : 'the client'} at ${clients[0]?.[0]} ${why}${others}`,
    evidence,
    next: [isHarmless ? `if it is a client, ${fix}` : fix],
  }))
}
