// One slow hash for each password would cost every command minutes with thousands of users. So `pki/` also has one
// such hash for all passwords together, and for ever smaller groups of them. A guess at a group costs as much as a
// guess at one password, and must have all of them right.
import { hash as digest } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'

import { Secret } from '#base/secret.ts'
import type { Auth } from '#inventory/model.ts'
import { hashOf, isHashOf, rememberHash, saltOf } from '#login/password-hash.ts'
import type { PkiFolder } from '#login/stored-file.ts'
import { storedState } from '../stored.ts'

/** The passwords that are at hand, by user. */
type Secrets = ReadonlyMap<string, Secret>

/** Finds the groups whose passwords are all unchanged, so that `isHashOf` need not compute their single hashes. */
export async function recognizeGroups(store: PkiFolder | undefined, auth: Auth, secrets: Secrets): Promise<void> {
  const { all, stored } = readGroups(store, auth, secrets)
  const recognize = async ({ salt, members, parts }: Group): Promise<void> => {
    const hash = stored.get(salt)
    if (hash !== undefined && members.every(isAtHand) && (await isHashOf(joined(members), hash)))
      for (const member of members) rememberHash(member.secret, member.hash)
    else await Promise.all(parts.map(recognize))
  }
  await Promise.all(all.map(recognize))
}

/** Records the hash of each new group, if all its passwords are at hand and are the recorded ones. */
export async function recordGroups(store: PkiFolder | undefined, auth: Auth, secrets: Secrets): Promise<void> {
  const { all, stored } = readGroups(store, auth, secrets)
  const hashOfGroup = async ({ salt, members }: Group): Promise<string | undefined> => {
    if (stored.has(salt) || !members.every(isAtHand)) return stored.get(salt)
    const areRecorded = await Promise.all(members.map(({ secret, hash }) => isHashOf(secret, hash)))
    return areRecorded.includes(false) ? undefined : hashOf(joined(members), salt)
  }
  const passwordGroups = (await Promise.all(all.flatMap(withParts).map(hashOfGroup))).flatMap((hash) => hash ?? [])
  if (store !== undefined && !isDeepStrictEqual(passwordGroups, [...stored.values()]))
    await storedState.write(store, { ...storedState.read(store), passwordGroups })
}

interface Member {
  /** The digest of the user's name. It decides the groups, so that a new user changes only its own. */
  place: string
  hash: string
  secret: Secret | undefined
}

interface Group {
  /** Is derived from the salted hashes of the members. So it also names the group, and changes with each password. */
  salt: string
  members: Member[]
  parts: Group[]
}

/** Fewer passwords are hashed one by one. */
const minMembers = 5

/** `all` has the group of all passwords, if there are enough. `stored` has the recorded hashes by their salts. */
function readGroups(
  store: PkiFolder | undefined,
  { users }: Auth,
  secrets: Secrets,
): { all: Group[]; stored: Map<string, string> } {
  const { passwords = [], passwordGroups = [] } = storedState.read(store) ?? {}
  const members = passwords.flatMap(({ user, hash }) => {
    const source = users[user]?.password
    // A command that cannot ask would lack a typed password, and so could use none of its groups.
    const isMember = hash !== '' && typeof source === 'object' && source.from !== 'prompt'
    return isMember ? { place: digest('sha256', user), hash, secret: secrets.get(user) } : []
  })
  const sorted = members.toSorted((a, b) => (a.place < b.place ? -1 : 1))
  return { all: groupsOf(sorted, 0), stored: new Map(passwordGroups.map((hash) => [saltOf(hash) ?? '', hash])) }
}

/** Groups the members whose places begin with the same digits. So a group has up to 16 parts. */
function groupsOf(all: readonly Member[], digits: number): Group[] {
  return [...Map.groupBy(all, ({ place }) => place.slice(0, digits)).values()]
    .filter((members) => members.length >= minMembers)
    .map((members) => ({
      salt: digest('sha256', members.map(({ hash }) => hash).join()),
      members,
      parts: groupsOf(members, digits + 1),
    }))
}

function withParts(group: Group): Group[] {
  return [group, ...group.parts.flatMap(withParts)]
}

function isAtHand(member: Member): member is Member & { secret: Secret } {
  return member.secret !== undefined
}

function joined(members: readonly { secret: Secret }[]): Secret {
  return new Secret(JSON.stringify(members.map(({ secret }) => secret.reveal())))
}
