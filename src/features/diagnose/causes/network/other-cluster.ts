import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { hostsOfSigns } from '../../facts.ts'
import { commonEnds } from '../../signs/links.ts'
import { rejectedBursts } from '../../signs/rejections.ts'
import { warningLines } from '../../symptoms/warnings.ts'
import { listText } from '../../wording.ts'

export const otherCluster: Cause = {
  finding: 'other-cluster',
  find: (facts) =>
    rejectedBursts(facts, facts.signs('other-cluster')).map((span): Suspect => {
      const links = span.items.flatMap(({ host, peer }) => (peer === undefined ? [] : [{ host, peer }]))
      const hosts = links.length > 0 ? commonEnds(links) : hostsOfSigns(span.items)
      const message = `${listText(hosts)} and ${links.length > 0 ? 'other members' : 'a peer'} belong to different clusters`
      return { span, hosts, certainty: 'certain', message, evidence: warningLines(span.items) }
    }),
  next: () => [
    'stop the etcd that has the wrong data: what clients write to it is missing in the cluster',
    `for the state of each member: ${suggest`status`}`,
  ],
}
