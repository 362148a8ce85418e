import type { z } from 'zod'

import { nearest } from '#base/nearest.ts'
import { quoted } from '../network/address.ts'
import { keysAt, validPathsOf, type Path } from '../schema-keys.ts'
import { kindName, wrongKind } from './wrong-kind.ts'

/** A mistake in the inventory: the key at which it is, what is wrong, and what to do about it (`next`). */
export interface InventoryProblem {
  path: Path
  reason: string
  next?: string
}

type Issue = z.core.$ZodIssue

/**
 * Translates zod's issues into messages for the user, with the nearest valid word. `raw` is the unchecked inventory.
 */
export function describe(issues: readonly Issue[], raw: unknown): InventoryProblem[] {
  return issues.flatMap((issue) => problemsOf(issue, raw))
}

/** Writes a path as `nodes.node2.ssh.key[0]`, and unusual names in brackets. */
export function pathText(path: Path): string {
  const parts = path.map((key) => {
    if (typeof key === 'number') return `[${key}]`
    return /^[\w-]+$/.test(String(key)) ? `.${String(key)}` : `[${quoted(String(key))}]`
  })
  return parts.join('').replace(/^\./, '')
}

function didYouMean(word: string, candidates: Iterable<string>): string {
  const meant = nearest(word, candidates)
  return meant === undefined ? '' : `; did you mean ${meant}?`
}

function problemsOf(issue: Issue, raw: unknown): InventoryProblem[] {
  const { path } = issue
  switch (issue.code) {
    case 'unrecognized_keys':
      return issue.keys.map((key) => ({ path: [...path, key], reason: unknownKeyReason(key, path) }))
    case 'invalid_key':
      return issue.issues.map(({ message }) => ({ path, reason: message }))
    case 'invalid_union':
      return unionProblems(issue, raw)
    case 'invalid_type':
      return [{ path, reason: wrongKind([kindName(issue.expected)], path, valueAtPath(path, raw)) }]
    case 'invalid_value':
      return [{ path, reason: wrongWordReason(issue.values.map(String), path, raw) }]
    default:
      return [{ path, reason: issue.message }]
  }
}

/** Keys that are valid only in other places, with an explanation. */
const misplaced: [RegExp, string][] = [
  [/^nodes\.[^.]+\.ssh\.concurrency$/, 'it applies to all hosts: set ssh.concurrency'],
  [/\.jump(\[\d+\])?\.jump$/, 'write the jump hosts as a list, nearest first'],
  [
    /\.jump(\[\d+\])?\.(sudo|concurrency|timeouts)$/,
    'a jump host only forwards connections: set this key for the host behind it',
  ],
  [/^binaries(\.\w+)?\.sha256$/, 'only binaries from a mirror or a file are checked against a checksum'],
]

function unknownKeyReason(key: string, parentPath: Path): string {
  const reason = misplaced.find(([pattern]) => pattern.test(pathText([...parentPath, key])))?.[1]
  if (reason !== undefined) return reason
  const near = nearest(key, keysAt(parentPath))
  if (near !== undefined) return `unknown key; did you mean ${near}?`
  const validPaths = validPathsOf(key)
  if (validPaths.length > 0) return `unknown key here; it is valid as ${validPaths.slice(0, 4).join(', ')}`
  return `unknown key; valid keys are ${keysAt(parentPath).join(', ')}`
}

function wrongWordReason(words: string[], path: Path, raw: unknown): string {
  const actual = valueAtPath(path, raw)
  const { value } = actual
  if (typeof value !== 'string')
    return wrongKind([`one of ${words.map((word) => `'${word}'`).join(', ')}`], path, actual)
  return `${quoted(value)} is not one of ${words.join(', ')}${didYouMean(value, words)}`
}

/** Reports the problems of the branch that the user probably meant or, if that is unclear, the union's message. */
function unionProblems(issue: Extract<Issue, { code: 'invalid_union' }>, raw: unknown): InventoryProblem[] {
  const { path } = issue
  const actual = valueAtPath(path, raw)
  const branchesOfRightType = issue.errors.filter((errors) => !errors.some(isWrongKind))
  // 'Invalid input' is zod's default, which means that the schema has no message of its own.
  const generalReason =
    issue.message === 'Invalid input' ? wrongKind(expectedKinds(issue), path, actual) : issue.message
  const describeBranch = (errors: readonly Issue[]) =>
    describe(
      errors.map((error) => ({ ...error, path: [...path, ...error.path] })),
      raw,
    )

  if (branchesOfRightType.length === 0) {
    const { value } = actual
    if (value === undefined) return [{ path, reason: wrongKind(expectedKinds(issue), path, actual) }]
    return [{ path, reason: generalReason + (typeof value === 'string' ? didYouMean(value, literals(issue)) : '') }]
  }
  // The user probably meant the branch that accepts all keys, except for those that no branch knows.
  const unknownInEach = branchesOfRightType.map(unknownKeys)
  const unknownInAll = (unknownInEach[0] ?? []).filter((key) => unknownInEach.every((keys) => keys.includes(key)))
  const unknownKeyProblems = unknownInAll.map((key) => ({ path: [...path, key], reason: unknownKeyReason(key, path) }))
  const branchesWithRightKeys = branchesOfRightType.filter(
    (errors) => unknownKeys(errors).length === unknownInAll.length,
  )
  const [only] = branchesWithRightKeys
  if (only !== undefined && branchesWithRightKeys.length === 1) return describeBranch(only)
  return unknownKeyProblems.length > 0 ? unknownKeyProblems : [{ path, reason: generalReason }]
}

/** Whether the value has another type than this branch of the union. */
function isWrongKind(error: Issue): boolean {
  return error.path.length === 0 && (error.code === 'invalid_type' || error.code === 'invalid_value')
}

function unknownKeys(errors: readonly Issue[]): string[] {
  return errors.flatMap((error) => (error.code === 'unrecognized_keys' && error.path.length === 0 ? error.keys : []))
}

function expectedKinds(issue: Extract<Issue, { code: 'invalid_union' }>): string[] {
  return issue.errors.flatMap((errors) =>
    errors.flatMap((error) => {
      if (error.path.length > 0) return []
      if (error.code === 'invalid_type') return [kindName(error.expected)]
      return error.code === 'invalid_value' ? error.values.map(String) : []
    }),
  )
}

function literals(issue: Extract<Issue, { code: 'invalid_union' }>): string[] {
  return issue.errors.flat().flatMap((error) => (error.code === 'invalid_value' ? error.values.map(String) : []))
}

/** Looks up a path in the unchecked inventory. `present` distinguishes a missing key from one that is `undefined`. */
export function valueAtPath(path: Path, raw: unknown): { value: unknown; present: boolean } {
  let value: unknown = raw
  for (const key of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key))
      return { value: undefined, present: false }
    value = (value as Record<PropertyKey, unknown>)[key]
  }
  return { value, present: true }
}
