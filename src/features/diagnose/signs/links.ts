import type { DiagnosisFacts } from '../facts.ts'
import { highest } from '../numbers.ts'
import type { Traffic } from '../recording.ts'

/** The connections from one member to another during the sample. */
export type Link = Traffic & Ends

type Ends = Record<'host' | 'peer', string>

export function linksIn({ hosts }: DiagnosisFacts): Link[] {
  return hosts.flatMap(({ name, sample }) => sample?.peers.map((each) => ({ ...each, host: name })) ?? [])
}

/** Returns the bad links, and the hosts that they have in common. Ignores broken links, which deliver nothing. */
export function judgedLinks(facts: DiagnosisFacts, isBad: (link: Link) => boolean, leastSegments = 0) {
  const links = linksIn(facts).filter(({ sentBytes }) => sentBytes > 0)
  const bad = links.filter(isBad)
  const good = links.filter((link) => !isBad(link) && link.segments >= leastSegments)
  return { bad, hosts: commonEnds(bad, good) }
}

/** The hosts that most bad links have in common. A host with a good link to a third host is less suspect. */
export function commonEnds(bad: readonly Ends[], good: readonly Ends[] = []): string[] {
  const partners = (links: readonly Ends[], name: string): string[] =>
    links.flatMap(({ host, peer }) => (host === name ? [peer] : peer === name ? [host] : []))
  const blame = (name: string): number => {
    const ofBad = new Set(partners(bad, name))
    return ofBad.size - (partners(good, name).some((other) => !ofBad.has(other)) ? 0.5 : 0)
  }
  const ends = [...new Set(bad.flatMap(({ host, peer }) => [host, peer]))]
  return ends.filter((name) => blame(name) === highest(ends, blame)).toSorted()
}
