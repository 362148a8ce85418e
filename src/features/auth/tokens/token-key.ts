import { createHash, generateKeyPairSync } from 'node:crypto'

import { durationMs, goDuration } from '#base/duration.ts'
import { refusedError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Additions } from '#desired/additions.ts'
import type { Preparing } from '#desired/additions.ts'
import { bytesContent } from '#desired/file.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { defaultTokenTtl } from '#inventory/auth-names.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { takeBackAdvice } from '#preflight/certificates/pki-match.ts'
import { storedTokenKey } from '../stored.ts'

/**
 * Returns the key file and the settings with which all members sign login tokens (JWT). Such tokens survive a restart,
 * unlike etcd's default ones, which live in a member's memory. A new cluster gets a key at once, an existing one only
 * from the command `auth enable`. The key is kept in the local directory `pki/`, and is identified by a hash, its ID.
 */
export async function tokenAdditions({
  cluster,
  store,
  formation,
  observed,
  mayWrite,
}: Preparing): Promise<Additions | undefined> {
  if (!managesTokens(cluster)) return undefined
  // `formed` means that the cluster is already bootstrapped. `formation.token` is its cluster token, not a login token.
  if (formation.kind === 'formed') refuseUnknownKey(cluster, store, observed)
  const pem = tokenKeyInPki(cluster, store, formation.token, formation.kind === 'formed' ? observed : undefined)
  if (pem !== undefined) return additionsOf(cluster, pem)
  if (formation.kind === 'formed') return undefined
  // A preview must not write to `pki/`, so it uses a placeholder.
  if (!mayWrite || store === undefined) return additionsOf(cluster, 'key that up will make')
  return additionsOf(cluster, await makeTokenKey(cluster, store, formation.token, observed))
}

/**
 * Whether etcd-deploy provides the key for login tokens. It does not in 3.3, whose signed tokens never expire, nor if
 * the user sets `auth-token`.
 */
export function managesTokens({ version, nodes }: Cluster): boolean {
  return atLeast(version, '3.4') && nodes.every(({ settings }) => settings['auth-token'] === undefined)
}

/**
 * Returns the key in `pki/` if it was made for this cluster, or if a host uses it. Any other key is left over from a
 * removed cluster.
 */
export function tokenKeyInPki(
  cluster: Cluster,
  store: PkiStore | undefined,
  clusterToken: string,
  observed: ObservedState | undefined,
): string | undefined {
  const stored = storedTokenKey.read(store)
  if (stored === undefined) return undefined
  const isInUse = observed !== undefined && idsOnHosts(cluster, observed).includes(idOf(stored.pem))
  return stored.cluster === clusterToken || isInUse ? stored.pem : undefined
}

/** Stores a new key. The IDs of all keys that `pki/` and the hosts have so far are recorded as replaced (`earlier`). */
export async function makeTokenKey(
  cluster: Cluster,
  store: PkiStore,
  clusterToken: string,
  observed: ObservedState,
): Promise<string> {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  // etcd 3.4 reads no PKCS#8.
  const pem = privateKey.export({ type: 'sec1', format: 'pem' })
  const earlier = [...new Set([...knownIds(store), ...idsOnHosts(cluster, observed)])]
  await storedTokenKey.write(store, { cluster: clusterToken, pem, earlier })
  return pem
}

/** Whether a host uses a key that `pki/` knows neither as the current one nor as a replaced one. */
export function lacksTokenKey(cluster: Cluster, store: PkiStore | undefined, observed: ObservedState): boolean {
  const known = knownIds(store)
  return idsOnHosts(cluster, observed).some((id) => !known.includes(id))
}

/**
 * Stores the members' key in a `pki/` that lacks it. `keysOnHosts` has the key files of the hosts. If the members
 * differ, one of their keys may be forged or half replaced, so a new one is made, which `up` installs. Returns false in
 * that case.
 */
export async function takeTokenKey(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
  keysOnHosts: readonly Secret[],
): Promise<boolean> {
  if (!lacksTokenKey(cluster, store, observed)) return true
  const clusterToken = store.records.formed?.token ?? ''
  // A host has `formed` if it has the marker of a bootstrapped cluster.
  const members = reachedHosts(observed).filter(([, hostState]) => hostState.formed !== undefined)
  const idsByMember = members.map((host) => idsOnHosts(cluster, { hosts: new Map([host]) }))
  const isOnAllMembers = (text: string): boolean =>
    idsByMember.every((hostKeyIds) => hostKeyIds.length > 0 && hostKeyIds.every((id) => id === idOf(text)))
  const pem = keysOnHosts.map((key) => key.reveal()).find(isOnAllMembers)
  if (pem === undefined) await makeTokenKey(cluster, store, clusterToken, observed)
  else await storedTokenKey.write(store, { cluster: clusterToken, pem, earlier: knownIds(store) })
  return pem !== undefined
}

/**
 * A variable in each member's environment, with the ID of its key. etcd reads the key only at its start, so this shows
 * which key a process uses, and a new value makes `up` restart the member.
 */
const idVariable = 'DEPLOYED_TOKEN_KEY'

function additionsOf(cluster: Cluster, pem: string): Additions {
  const path = layoutOf(cluster).tokenKey
  const { user: owner, group } = cluster.service
  const file = { path, mode: 0o600, owner, group, shows: 'secret' as const, content: bytesContent(Buffer.from(pem)) }
  // Normalise the duration, as another spelling of the same time would change the settings and restart all members.
  const ttl = goDuration(durationMs(cluster.auth?.tokenTtl ?? defaultTokenTtl) ?? NaN)
  return {
    keys: [{ what: 'key for login tokens', files: [file] }],
    environment: { ETCD_AUTH_TOKEN: `jwt,priv-key=${path},sign-method=ES256,ttl=${ttl}`, [idVariable]: idOf(pem) },
  }
}

/**
 * Refuses if the members use a key that `pki/` lacks. An old copy of `pki/` would otherwise bring back a key that was
 * replaced after a leak.
 */
function refuseUnknownKey(cluster: Cluster, store: PkiStore | undefined, observed: ObservedState): void {
  if (!lacksTokenKey(cluster, store, observed)) return
  throw refusedError({
    code: 'token-key-unknown',
    message: `the members sign login tokens with a key that is not in ${cluster.pki.dir}`,
    tried: 'compare the key of each member with pki/',
    next: [
      'use the copy of pki/ from which auth enable or auth rotate-key was run last',
      takeBackAdvice(),
      `or replace the key: ${suggest`auth rotate-key`}`,
    ],
  })
}

function knownIds(store: PkiStore | undefined): string[] {
  const stored = storedTokenKey.read(store)
  return stored === undefined ? [] : [...stored.earlier, idOf(stored.pem)]
}

/** The IDs of the keys that the members run with, and of those in their settings files. */
function idsOnHosts(cluster: Cluster, observed: ObservedState): string[] {
  return reachedHosts(observed).flatMap(([, { process, files }]) => {
    const written = envValues(files.get(layoutOf(cluster).env)?.text ?? '')
    return [process?.environment[idVariable], written[idVariable]].filter((id) => id !== undefined)
  })
}

function idOf(pem: string): string {
  return createHash('sha256').update(pem).digest('hex').slice(0, 16)
}
