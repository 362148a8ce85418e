import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'

import { z } from 'zod'

import { administrator } from '#base/own-user.ts'
import type { Secret } from '#base/secret.ts'
import { scrypt } from './scrypt.ts'
import { storedFile, type PkiFolder } from './stored-file.ts'

/** Who has replaced a password, and when. Both are empty if an older release has done it. */
export interface Replacement {
  user: string
  by: string
  at: string
}

const schema = z.array(z.object({ user: z.string(), hash: z.string(), by: z.string(), at: z.string() }))

/** The salted hashes of all passwords that were set, oldest first. It outlives a restore and the deletion of a user. */
const history = storedFile('password-history.json', schema)

type Entry = Replacement & { hash: string }

/** The passwords of each user, the oldest first. */
export function passwordsByUser(store: PkiFolder | undefined): Map<string, Entry[]> {
  return Map.groupBy(history.read(store) ?? [], ({ user }) => user)
}

/** Returns undefined for the newest password of the user, and for one that it has never had. */
export async function replacementOf(
  store: PkiFolder | undefined,
  user: string,
  password: Secret,
): Promise<Replacement | undefined> {
  return replacementIn(passwordsByUser(store).get(user) ?? [], password)
}

/** Works like `replacementOf`, with the passwords of one user. */
export async function replacementIn(own: readonly Entry[], password: Secret): Promise<Replacement | undefined> {
  if (own.length < 2) return undefined
  const salts = new Set(own.map(({ hash }) => saltOf(hash)))
  const hashes = await Promise.all([...salts].map((salt) => hashOf(password, salt)))
  const index = own.findLastIndex(({ hash }) => hashes.includes(hash))
  const next = index === -1 ? undefined : own[index + 1]
  return next && { user: next.user, by: next.by, at: next.at }
}

/**
 * Adds a password before etcd gets it, so that no interruption hides the change, and returns its hash. `before`: the
 * hash of the present one, which an older release has not added.
 */
export async function addToHistory(store: PkiFolder, user: string, password: Secret, before = ''): Promise<string> {
  return (await addAllToHistory(store, new Map([[user, password]]), new Map([[user, before]]))).get(user) ?? ''
}

/** Works like `addToHistory` for many users, and writes the file once. */
export async function addAllToHistory(
  store: PkiFolder,
  passwords: ReadonlyMap<string, Secret>,
  present: ReadonlyMap<string, string>,
): Promise<Map<string, string>> {
  const hashes = new Map<string, string>()
  if (passwords.size === 0) return hashes
  const all = history.read(store) ?? []
  const known = new Set(all.map(({ hash }) => hash))
  for (const [user, hash] of present)
    if (passwords.has(user) && hash !== '' && !known.has(hash)) all.push({ user, hash, by: '', at: '' })
  const newest = new Map(all.map(({ user, hash }) => [user, hash]))
  for (const [user, password] of passwords) {
    const last = newest.get(user)
    // All passwords of a user share one salt, so that a long history costs no more time.
    const hash = await hashOf(password, last && saltOf(last))
    if (hash !== last) all.push({ user, hash, by: `${administrator()}@${hostname()}`, at: new Date().toISOString() })
    hashes.set(user, hash)
  }
  await history.write(store, all)
  return hashes
}

export const passwordHistoryPath = 'pki/auth/password-history.json'

/** Joins the files of several branches of `pki/`, so that keeping one branch forgets no replacement. */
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
