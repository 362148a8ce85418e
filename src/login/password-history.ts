import { hostname } from 'node:os'

import { z } from 'zod'

import { administrator } from '#base/own-user.ts'
import type { Secret } from '#base/secret.ts'
import { hashOf, saltOf } from './password-hash.ts'
import { storedFile, type PkiFolder } from './stored-file.ts'

/**
 * Who has replaced a password of `user`, and when. `by` and `at` are empty if an old etcd-deploy did not record them.
 */
export interface Replacement {
  user: string
  by: string
  at: string
}

const schema = z.array(z.object({ user: z.string(), hash: z.string(), by: z.string(), at: z.string() }))

/**
 * The salted hashes of all passwords that were set for etcd's users, oldest first. With them, a command notices that an
 * administrator's outdated password would undo a change. The file outlives a restore and the deletion of a user.
 */
const history = storedFile('password-history.json', schema)

type Entry = Replacement & { hash: string }

/** The passwords of each user, the oldest first. */
export function passwordsByUser(store: PkiFolder | undefined): Map<string, Entry[]> {
  return Map.groupBy(history.read(store) ?? [], ({ user }) => user)
}

/**
 * If this is an old password of the user, returns who replaced it and when. Returns undefined for the newest password,
 * and for one that the user has never had.
 */
export async function readPasswordReplacement(
  store: PkiFolder | undefined,
  user: string,
  password: Secret,
): Promise<Replacement | undefined> {
  return findPasswordReplacement(passwordsByUser(store).get(user) ?? [], password)
}

/** Works like `readPasswordReplacement`, with the passwords of one user. */
export async function findPasswordReplacement(
  userEntries: readonly Entry[],
  password: Secret,
): Promise<Replacement | undefined> {
  if (userEntries.length < 2) return undefined
  const salts = new Set(userEntries.map(({ hash }) => saltOf(hash)))
  const hashes = await Promise.all([...salts].map((salt) => hashOf(password, salt)))
  const index = userEntries.findLastIndex(({ hash }) => hashes.includes(hash))
  // The entry after this password's last one is the password that has replaced it.
  const successor = index === -1 ? undefined : userEntries[index + 1]
  return successor && { user: successor.user, by: successor.by, at: successor.at }
}

/** Works like `addAllToHistory` for one secret. */
export async function addToHistory(store: PkiFolder, user: string, password: Secret): Promise<void> {
  await addAllToHistory(store, new Map([[user, password]]), new Map())
}

/**
 * Records passwords and returns their hashes. Call it before etcd gets them, so that an interruption cannot hide the
 * change. `currentHashes` has the hashes of the passwords that are being replaced, or '' if unknown. Each is added first
 * if the history lacks it, as after an older release of etcd-deploy.
 */
export async function addAllToHistory(
  store: PkiFolder,
  passwords: ReadonlyMap<string, Secret>,
  currentHashes: ReadonlyMap<string, string>,
): Promise<Map<string, string>> {
  if (passwords.size === 0) return new Map()
  const all = history.read(store) ?? []
  const recordedHashes = new Set(all.map(({ hash }) => hash))
  for (const [user, hash] of currentHashes)
    if (passwords.has(user) && hash !== '' && !recordedHashes.has(hash)) all.push({ user, hash, by: '', at: '' })
  const newestHashByUser = new Map(all.map(({ user, hash }) => [user, hash]))
  const hashed = [...passwords].map(async ([user, password]) => {
    const newestHash = newestHashByUser.get(user)
    // All passwords of a user share one salt, so that one slow scrypt call can search the whole history.
    return [user, await hashOf(password, newestHash && saltOf(newestHash))] as const
  })
  const hashes = new Map(await Promise.all(hashed))
  const change = { by: `${administrator()}@${hostname()}`, at: new Date().toISOString() }
  for (const [user, hash] of hashes) if (hash !== newestHashByUser.get(user)) all.push({ user, hash, ...change })
  await history.write(store, all)
  return hashes
}

export const passwordHistoryPath = 'pki/auth/password-history.json'

/**
 * Merges the histories from copies of `pki/` that have diverged, so that no replacement is forgotten when the user
 * keeps only one copy.
 */
export function mergePasswordHistories(files: readonly Buffer[]): Buffer {
  const all = files.flatMap((file) => schema.parse(JSON.parse(file.toString())))
  const distinct = new Map(all.map((each) => [`${each.hash} ${each.at}`, each]))
  return Buffer.from(JSON.stringify([...distinct.values()].toSorted((a, b) => a.at.localeCompare(b.at))))
}
