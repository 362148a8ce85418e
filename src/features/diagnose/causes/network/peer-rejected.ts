import { suggest } from '#base/suggest.ts'
import { explainRejection } from '#observe/clients/rejections.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { signCount, hostsOfSigns, type LoggedSign } from '../../facts.ts'
import { commonEnds } from '../../signs/links.ts'
import { rejectionReason, rejectedBursts } from '../../signs/rejections.ts'
import { listText } from '../../wording.ts'

export const peerRejected: Cause = {
  finding: 'peer-rejected',
  explainedBy: ['file-limit'],
  find: (facts) =>
    rejectedBursts(facts, facts.signs('peer-rejected'))
      .filter(({ items }) => signCount(items) >= 3)
      .map((span): Suspect => {
        const links = span.items.flatMap(({ host, peer }) => (peer === undefined ? [] : [{ host, peer }]))
        const hosts = links.length > 0 ? commonEnds(links) : hostsOfSigns(span.items)
        const message = `TLS fails between ${listText(hosts)} and ${links.length > 0 ? 'other members' : 'a peer'}`
        return { span, hosts, certainty: 'certain', message, evidence: [...new Set(span.items.map(line))].slice(0, 8) }
      }),
  next: () => [
    `for expired or changed certificates, and their fix: ${suggest`status`}`,
    'if the address is that of no member, stop the old member or the client that uses the peer port',
  ],
}

function line(sign: LoggedSign): string {
  const { host, peer, address = 'a peer', error = 'a bad certificate' } = sign
  const reason = rejectionReason(sign)
  if (peer !== undefined) return `${host} could not connect to ${peer}: ${error}`
  return `${host} rejected ${address}${reason === undefined ? `: ${error}` : `, which ${explainRejection(reason).why}`}`
}
