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

/** The oldest first. */
export function passwordsOf(store: PkiFolder | undefined, user: string): (Replacement & { hash: string })[] {
  return (history.read(store) ?? []).filter((each) => each.user === user)
}

/** Returns undefined for the newest password of the user, and for one that it has never had. */
export async function replacementOf(
  store: PkiFolder | undefined,
  user: string,
  password: Secret,
): Promise<Replacement | undefined> {
  const own = passwordsOf(store, user)
  if (own.length < 2) return undefined
  const salts = new Set(own.map(({ hash }) => saltOf(hash)))
  const hashes = await Promise.all([...salts].map((salt) => hashOf(password, salt)))
  const index = own.findLastIndex(({ hash }) => hashes.includes(hash))
  const next = index === -1 ? undefined : own[index + 1]
  return next && { user, by: next.by, at: next.at }
}

/**
 * Adds a password before etcd gets it, so that no interruption hides the change, and returns its hash. `before`: the
 * hash of the present one, which an older release has not added.
 */
export async function addToHistory(store: PkiFolder, user: string, password: Secret, before = ''): Promise<string> {
  const all = history.read(store) ?? []
  if (before !== '' && !all.some(({ hash }) => hash === before)) all.push({ user, hash: before, by: '', at: '' })
  const last = all.findLast((each) => each.user === user)?.hash
  // All passwords of a user share one salt, so that a long history costs no more time.
  const hash = await hashOf(password, last && saltOf(last))
  if (hash !== last) all.push({ user, hash, by: `${administrator()}@${hostname()}`, at: new Date().toISOString() })
  await history.write(store, all)
  return hash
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
