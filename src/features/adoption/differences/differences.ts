import { parse } from 'yaml'

import { revocationsOf } from '#found/admission.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import { readSettings } from '#found/settings.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { socketsIn } from '#inventory/network/listening.ts'
import { isWildcard, listensOf } from '#inventory/network/urls.ts'
import type { KeyPair } from '#pki/ca.ts'
import { canonicalSerial } from '#pki/certificate.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import type { PkiStore } from '#pki/store.ts'
import { namesFor } from '../inventory/inventory-of.ts'
import type { Obstacle } from '../obstacles/obstacles.ts'
import { unkeptSettings } from '../obstacles/unkept.ts'
import { foundCas, type FoundCa } from '../survey/found-cas.ts'
import { versionOf, type Survey } from '../survey/survey.ts'
import { effectsOf, flagEffect, type Effect } from './effects.ts'
import { podDifferences } from './pod.ts'
import { runningLater, runningNow, type FuturePki, type ReadMember } from './running.ts'
import { unitDifferences } from './unit.ts'

/** One effect that the conversion changes. */
export interface Difference extends Pick<Effect, 'access'> {
  member: string
  subject: string
  now: string
  after: string
}

export interface Comparison {
  differences: Difference[]
  obstacles: Obstacle[]
}

/** The option that gives consent to differences in access. */
export const accessOption = '--allow-access-changes'

/** Compares each running member with its node. Every setting is either kept, a difference or an obstacle. */
export function compareMembers(
  cluster: Cluster,
  pairs: readonly { node: Node; member: ReadMember }[],
  pki: FuturePki,
): Comparison {
  return {
    differences: pairs.flatMap(({ node, member }) => {
      const [now, later] = [runningNow(member), runningLater(cluster, node, member, pki)]
      const [before, after] = [effectsOf(now), effectsOf(later)]
      const changed = [...new Set([...before.keys(), ...after.keys()])].flatMap((subject): Difference[] => {
        const one = before.get(subject) ?? flagEffect(subject, undefined, now.version)
        const other = after.get(subject) ?? flagEffect(subject, undefined, now.version)
        if (one.key === other.key) return []
        const text = one.text === other.text ? `${other.text} (other ones)` : other.text
        return [{ member: node.name, subject, now: one.text, after: text, ...(one.access && { access: one.access }) }]
      })
      const { ignored, overridden } = readSettings(member.etcd, parse)
      const leftOut = (subjects: string[], why: string): Difference[] =>
        subjects.map((subject) => ({ member: node.name, subject, now: why, after: 'not set' }))
      return [
        ...changed,
        ...unitDifferences(cluster, node, member.etcd),
        ...podDifferences(cluster, node, member.etcd),
        ...editedFile(node, member.etcd),
        ...leftOut(ignored, ignoredByEtcd),
        ...leftOut(overridden, overriddenByConfigFile),
      ]
    }),
    obstacles: pairs.flatMap(({ node, member }) => unkeptSettings(cluster, node, member)),
  }
}

/** Compares the members of a survey with the inventory that was written for them. */
export function compareSurvey(cluster: Cluster, { members }: Survey): Comparison {
  const names = namesFor(members)
  const pairs = members.flatMap(({ etcd, ...member }, index) => {
    const node = cluster.nodes.find(({ name }) => name === names[index])
    const isComparable = node !== undefined && etcd !== undefined && versionOf({ ...member, etcd }) !== undefined
    return isComparable ? [{ node, member: { ...member, etcd } }] : []
  })
  const etcds = members.flatMap(({ etcd }) => etcd ?? [])
  const { differences, obstacles } = compareMembers(cluster, pairs, futurePki(cluster, etcds))
  const dead = cluster.nodes.filter(({ name }) => members[names.indexOf(name)]?.etcd === undefined)
  return { differences: [...differences, ...dead.flatMap((node) => widerSockets(node, etcds))], obstacles }
}

/**
 * Reports the sockets of a dead member, whose settings cannot be compared. If only its DNS name is known, the member
 * will listen on all addresses, even if no running member does.
 */
export function widerSockets(dead: Node, running: readonly FoundEtcd[]): Difference[] {
  return (['client', 'peer'] as const).flatMap((kind): Difference[] => {
    const others = running.flatMap(({ settings }) => socketsIn(settings[`listen-${kind}-urls`] ?? ''))
    if (!listensOf(dead[kind]).some(isWildcard) || others.some(({ address }) => isWildcard(address))) return []
    return [
      { member: dead.name, subject: `${kind} sockets`, now: 'unknown', after: 'all addresses', access: 'sockets' },
    ]
  })
}

/** etcd reads these files only when it starts, so the running member may have other settings and CAs than they show. */
function editedFile({ name }: Node, { configAgeS, upS }: FoundEtcd): Difference[] {
  // Both times are rounded to seconds.
  if (configAgeS === undefined || configAgeS >= upS - 2) return []
  const [now, after] = ['as at the last start', 'with the edits since then']
  return [{ member: name, subject: 'configuration or CA file', now, after, access: 'other' }]
}

export const ignoredByEtcd = 'ignored by etcd'
export const overriddenByConfigFile = 'ignored beside its configuration file'

export const newCa = 'a new CA'

/** `given`: the CAs whose keys the user has named. If a key is missing, the conversion adds a CA of its own. */
export function futurePki(
  { tls, pki }: Cluster,
  etcds: readonly FoundEtcd[],
  { store, given = [] }: { store?: PkiStore | undefined; given?: readonly KeyPair[] } = {},
): FuturePki {
  const found = [...revocationsOf(etcds), ...(store?.revoked ?? [])].map(({ serial }) => serial)
  const revoked = [...new Set([...found, ...(tls.revoked ?? []).map(canonicalSerial)])]
  if (store !== undefined) return { trusted: store.trust(), revoked, canIssue: store.canIssue }
  const cas = foundCas(new Map(etcds.map((etcd, index) => [String(index), etcd])), given)
  const canIssue = cas.every(
    (ca) => ca.given !== undefined || ca.at !== undefined || (ca === cas[0] && isSignerOf(pki.signer, ca.certificate)),
  )
  const own = canIssue && cas.length > 0 ? [] : [{ subject: newCa, name: {}, fingerprint: '' }]
  const trusting = (ca: FoundCa | undefined) => [...(ca === undefined ? [] : [ca.certificate]), ...own]
  return { trusted: { client: trusting(cas[0]), peer: trusting(cas.at(-1)) }, revoked, canIssue }
}
