import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'

import { z } from 'zod'

import { administrator } from '#base/own-user.ts'
import type { Secret } from '#base/secret.ts'
import { scrypt } from './scrypt.ts'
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

/**
 * Records a password and returns its hash. Call it before etcd gets the password, so that an interruption cannot hide
 * the change. `currentHash` is the hash of the password that is being replaced, or '' if unknown. It is added first if
 * the history lacks it, as after an older release of etcd-deploy.
 */
export async function addToHistory(
  store: PkiFolder,
  user: string,
  password: Secret,
  currentHash = '',
): Promise<string> {
  return (await addAllToHistory(store, new Map([[user, password]]), new Map([[user, currentHash]]))).get(user) ?? ''
}

/** Works like `addToHistory` for many users, and writes the file once. */
export async function addAllToHistory(
  store: PkiFolder,
  passwords: ReadonlyMap<string, Secret>,
  currentHashes: ReadonlyMap<string, string>,
): Promise<Map<string, string>> {
  const hashes = new Map<string, string>()
  if (passwords.size === 0) return hashes
  const all = history.read(store) ?? []
  const recordedHashes = new Set(all.map(({ hash }) => hash))
  for (const [user, hash] of currentHashes)
    if (passwords.has(user) && hash !== '' && !recordedHashes.has(hash)) all.push({ user, hash, by: '', at: '' })
  const newestHashByUser = new Map(all.map(({ user, hash }) => [user, hash]))
  for (const [user, password] of passwords) {
    const newestHash = newestHashByUser.get(user)
    // All passwords of a user share one salt, so that one slow scrypt call can search the whole history.
    const hash = await hashOf(password, newestHash && saltOf(newestHash))
    if (hash !== newestHash)
      all.push({ user, hash, by: `${administrator()}@${hostname()}`, at: new Date().toISOString() })
    hashes.set(user, hash)
  }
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

export async function isHashOf(password: Secret, hash: string): Promise<boolean> {
  return (await hashOf(password, saltOf(hash))) === hash
}

function saltOf(hash: string): string | undefined {
  return hash.split(':')[1]
}

async function hashOf(password: Secret, salt = randomBytes(16).toString('hex')): Promise<string> {
  const hash = await scrypt(password.reveal(), salt)
  return `scrypt:${salt}:${hash.toString('hex')}`
}
