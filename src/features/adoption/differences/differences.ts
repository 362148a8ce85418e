import { parse } from 'yaml'

import { revocationsOf } from '#found/admission.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { readSettings } from '#found/settings.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { listenSockets } from '#inventory/network/listening.ts'
import { isWildcard, listensOf } from '#inventory/network/urls.ts'
import type { KeyPair } from '#pki/ca.ts'
import { canonicalSerial } from '#pki/certificate.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import type { PkiStore } from '#pki/store.ts'
import { namesFor } from '../inventory/inventory-of.ts'
import type { Obstacle } from '../obstacles/obstacles.ts'
import { unkeptSettings } from '../obstacles/unkept.ts'
import { discoverCas, type AdoptedCa } from '../survey/found-cas.ts'
import { versionOf, type ClusterSurvey } from '../survey/survey.ts'
import { effectsOf, flagEffect, type Effect } from './effects.ts'
import { podDifferences } from './pod.ts'
import { asConvertedMember, asRunningMember, type FuturePki, type ReadMember } from './running.ts'
import { unitDifferences } from './unit.ts'

/**
 * One thing, such as a listening socket or a flag, that changes when etcd-deploy takes a member over from another tool.
 */
export interface AdoptionDifference extends Pick<Effect, 'access'> {
  member: string
  subject: string
  now: string
  after: string
}

export interface AdoptionComparison {
  differences: AdoptionDifference[]
  obstacles: Obstacle[]
}

/** The option that gives consent to differences in access. */
export const accessOption = '--allow-access-changes'

/**
 * Compares how each member runs now with how it will run according to its node in the inventory. Every setting either
 * stays, or is a difference that the user can accept, or is an obstacle that prevents the conversion.
 */
export function compareMembers(
  cluster: Cluster,
  pairs: readonly { node: Node; member: ReadMember }[],
  pki: FuturePki,
): AdoptionComparison {
  return {
    differences: pairs.flatMap(({ node, member }) => {
      const runningMember = asRunningMember(member)
      const convertedMember = asConvertedMember(cluster, node, member, pki)
      const effectsNow = effectsOf(runningMember)
      const effectsAfter = effectsOf(convertedMember)
      const changed = [...new Set([...effectsNow.keys(), ...effectsAfter.keys()])].flatMap(
        (subject): AdoptionDifference[] => {
          const effectNow = effectsNow.get(subject) ?? flagEffect(subject, undefined, runningMember.version)
          const effectAfter = effectsAfter.get(subject) ?? flagEffect(subject, undefined, runningMember.version)
          if (effectNow.key === effectAfter.key) return []
          // Different effects can have the same description, such as two CAs of the same name.
          const text = effectNow.text === effectAfter.text ? `${effectAfter.text} (other ones)` : effectAfter.text
          return [
            {
              member: node.name,
              subject,
              now: effectNow.text,
              after: text,
              ...(effectNow.access && { access: effectNow.access }),
            },
          ]
        },
      )
      // Settings that have no effect now are not copied to the inventory, so tell the user about them.
      const { ignored, overridden } = readSettings(member.etcd, parse)
      const leftOut = (subjects: string[], why: string): AdoptionDifference[] =>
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
export function compareSurvey(cluster: Cluster, { members }: ClusterSurvey): AdoptionComparison {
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
 * Reports if a dead member, whose settings cannot be compared, will listen on all addresses although no running member
 * does. That happens if only its DNS name is known.
 */
export function widerSockets(dead: Node, running: readonly UnmanagedEtcd[]): AdoptionDifference[] {
  return (['client', 'peer'] as const).flatMap((kind): AdoptionDifference[] => {
    const runningSockets = running.flatMap(({ settings }) => listenSockets(settings[`listen-${kind}-urls`] ?? ''))
    if (!listensOf(dead[kind]).some(isWildcard) || runningSockets.some(({ address }) => isWildcard(address))) return []
    return [
      { member: dead.name, subject: `${kind} sockets`, now: 'unknown', after: 'all addresses', access: 'sockets' },
    ]
  })
}

/**
 * Reports a configuration or CA file that was edited after the member started. etcd reads them only at its start, so
 * the conversion would bring these edits into effect.
 */
function editedFile({ name }: Node, { configAgeS, upS }: UnmanagedEtcd): AdoptionDifference[] {
  // Compare the ages of the file and of the process. Allow 2 s, as both are rounded.
  if (configAgeS === undefined || configAgeS >= upS - 2) return []
  const nowText = 'as at the last start'
  const after = 'with the edits since then'
  return [{ member: name, subject: 'configuration or CA file', now: nowText, after, access: 'other' }]
}

export const ignoredByEtcd = 'ignored by etcd'
export const overriddenByConfigFile = 'ignored beside its configuration file'

export const newCa = 'a new CA'

/**
 * Predicts what `pki/` will trust and revoke. `given` has the CAs whose keys the user has named. If a key is missing,
 * the conversion adds a CA of its own.
 */
export function futurePki(
  { tls, pki }: Cluster,
  etcds: readonly UnmanagedEtcd[],
  { store, given: userCas = [] }: { store?: PkiStore | undefined; given?: readonly KeyPair[] } = {},
): FuturePki {
  const knownSerials = [...revocationsOf(etcds), ...(store?.revoked ?? [])].map(({ serial }) => serial)
  const revoked = [...new Set([...knownSerials, ...(tls.revoked ?? []).map(canonicalSerial)])]
  if (store !== undefined) return { trusted: store.trust(), revoked, canIssue: store.canIssue }
  // The names of the hosts do not matter here, so indexes stand in for them.
  const casOfMembers = discoverCas(new Map(etcds.map((etcd, index) => [String(index), etcd])), userCas)
  // Each CA needs its key, from the user (`given`) or on a host (`at`). The first may also be that of `tls.signer`.
  const canIssue = casOfMembers.every(
    (ca) =>
      ca.given !== undefined ||
      ca.at !== undefined ||
      (ca === casOfMembers[0] && isSignerOf(pki.signer, ca.certificate)),
  )
  // An empty fingerprint marks a CA that does not exist yet.
  const addedCas = canIssue && casOfMembers.length > 0 ? [] : [{ subject: newCa, name: {}, fingerprint: '' }]
  const trustedWith = (ca: AdoptedCa | undefined) => [...(ca === undefined ? [] : [ca.certificate]), ...addedCas]
  // The first CA is that of the server certificates. A second one exists only if the peers have their own.
  return {
    trusted: { client: trustedWith(casOfMembers[0]), peer: trustedWith(casOfMembers.at(-1)) },
    revoked,
    canIssue,
  }
}
