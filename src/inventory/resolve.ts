import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, dirname } from 'node:path'

import { usageError, DeployErrors } from '#base/errors.ts'
import { ownUser } from '#base/own-user.ts'
import { toCluster } from './cluster.ts'
import type { Inventory } from './define.ts'
import { describe, pathText, type InventoryProblem } from './mistakes/describe.ts'
import { missingKeys } from './mistakes/missing-keys.ts'
import type { Cluster } from './model.ts'
import type { Partly } from './partly.ts'
import { withoutInvalid } from './prune.ts'
import { missingAddress } from './rules/addresses.ts'
import { judgeInventory } from './rules/all.ts'
import { zoneProblems } from './rules/zones.ts'
import { schema } from './schema.ts'
import type { Surroundings } from './ssh.ts'

/**
 * The result of the checks: the cluster of a valid inventory (`right`), or the mistakes of an invalid one (`wrong`).
 */
export type ExaminedInventory = { kind: 'right'; cluster: Cluster } | { kind: 'wrong'; problems: InventoryProblem[] }

/**
 * The path of the inventory, and optional replacements for the controller's environment, such as its home directory.
 */
export interface Examining extends Partial<Surroundings> {
  file: string
  /** Whether the command logs in to hosts, so that the SSH keys must exist. */
  connects: boolean
}

/** Checks an inventory. Returns it with defaults and converted units, or all its problems. */
export function examineInventory(raw: unknown, { file, connects, ...overrides }: Examining): ExaminedInventory {
  const tooMany = nodeCountProblems(raw)
  if (tooMany.length > 0) return { kind: 'wrong', problems: tooMany }
  const environment: Surroundings = { ...surroundings(), file, folder: dirname(file), ...overrides }
  const parsed = schema.safeParse(raw)
  const problems = parsed.success ? [] : describe(parsed.error.issues, raw)
  // Check the rules between values on the parts that are valid by themselves, so that one run reports all problems.
  const rest = withoutInvalid(raw, problems)
  const verdict = judgeInventory(rest)
  problems.push(...verdict.problems, ...missingAddresses(rest, problems), ...zoneProblems(rest, problems))
  // Reports SSH key files that do not exist.
  if (connects) problems.push(...missingKeys(rest, environment))
  if (problems.length > 0 || !parsed.success) return { kind: 'wrong', problems }
  return { kind: 'right', cluster: toCluster(parsed.data, verdict.warnings, environment) }
}

/** Combines all problems in one error, for exit code 2. */
export function inventoryRefusal(
  file: string,
  problems: readonly InventoryProblem[],
  lineOf: (path: InventoryProblem['path']) => number | undefined,
): DeployErrors {
  // Sort by line. Problems without a line come first.
  const withLines = problems
    .map((problem) => ({ ...problem, line: lineOf(problem.path) }))
    .toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0))
  const errors = withLines.map(({ path, reason, next, line }) => {
    const location = line === undefined ? '' : `${basename(file)}:${line}: `
    const where = path.length === 0 ? 'the inventory' : pathText(path)
    return usageError(onOneLine(`${location}${where}: ${reason}`), next)
  })
  return new DeployErrors(`${file} has ${errors.length === 1 ? 'a problem' : `${errors.length} problems`}`, errors)
}

/** Skips nodes that have a problem already: the address may be set, but invalid. */
function missingAddresses(
  { nodes = {} }: Partly<Inventory>,
  problems: readonly InventoryProblem[],
): InventoryProblem[] {
  const wrong = new Set(problems.flatMap(({ path }) => (path[0] === 'nodes' ? [path[1]] : [])))
  return Object.entries(nodes).flatMap(([name, node = {}]) => (wrong.has(name) ? [] : missingAddress(name, node)))
}

/** Escapes control characters of the inventory's values, as a terminal would execute them. */
function onOneLine(text: string): string {
  return text.replace(/\p{Cc}/gu, (character) => JSON.stringify(character).slice(1, -1).replace('\x7f', '\\u007f'))
}

function surroundings(): Omit<Surroundings, 'file' | 'folder'> {
  return { env: process.env, home: homedir(), user: ownUser().username, exists: existsSync }
}

/** Far more than etcd advises (7), so that every cluster that can work is accepted. */
const maxNodes = 50

/** Refuses an inventory of all machines, before hundreds of nodes are checked and reported one by one. */
function nodeCountProblems(raw: unknown): InventoryProblem[] {
  const nodes: unknown = typeof raw === 'object' && raw !== null && 'nodes' in raw ? raw.nodes : undefined
  const count = typeof nodes === 'object' && nodes !== null ? Object.keys(nodes).length : 0
  if (count <= maxNodes) return []
  return [
    {
      path: ['nodes'],
      reason: `lists ${count} nodes, but etcd is not made for so many members: every write waits for more than half of them`,
      next: 'list only the hosts that run etcd, best three or five; other hosts need no entry to use it as clients',
    },
  ]
}
