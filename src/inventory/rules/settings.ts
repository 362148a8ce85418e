import { checkVersion } from '#etcd/releases/versions.ts'
import { checkSettings, type Problem as SettingProblem } from '#etcd/settings/settings.ts'
import type { Inventory } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'
import type { Verdict } from './all.ts'

type Values = Record<string, unknown>

/** Checks the settings for all members, and those of each node, against the flags of this etcd version. */
export function settingsProblems(inventory: Partly<Inventory>): Verdict {
  const checked = checkVersion(inventory.version)
  if ('message' in checked) return { problems: [], warnings: [] }
  const { version } = checked
  const all: Values = inventory.settings ?? {}
  const common = checkSettings(all, version)
  const problems = common.problems.map((problem) => located(problem, ['settings']))
  const warnings = common.warnings.map((warning) => `settings: ${warning}`)

  for (const [name, node] of Object.entries(inventory.nodes ?? {})) {
    const own: Values | undefined = node?.settings
    if (own === undefined) continue
    const merged = checkSettings({ ...all, ...own }, version)
    // Report a problem of the common settings once. If only the merged settings have a problem, it belongs to the node.
    const newProblems = merged.problems.filter(
      (problem) => !(!Object.hasOwn(own, problem.path) && common.problems.some((one) => same(one, problem))),
    )
    problems.push(...newProblems.map((problem) => located(problem, ['nodes', name, 'settings'])))
    warnings.push(
      ...merged.warnings
        .filter((warning) => !common.warnings.includes(warning))
        .map((warning) => `nodes.${name}.settings: ${warning}`),
    )
    warnings.push(...unevenSettings(name, all, own))
  }
  return { problems, warnings }
}

const even = ['heartbeat-interval', 'election-timeout', 'quota-backend-bytes']

/** Members with different timing cause needless elections, and the smallest quota stops the writes of all members. */
function unevenSettings(name: string, all: Values, own: Values): string[] {
  const uneven = even.filter((flag) => own[flag] !== undefined && own[flag] !== all[flag])
  return uneven.map((flag) => `nodes.${name}.settings.${flag}: should be the same on all members`)
}

function located({ path, message, next }: SettingProblem, above: string[]): InventoryProblem {
  return { path: [...above, path], reason: next === undefined ? message : `${message}; ${next}` }
}

function same(one: SettingProblem, other: SettingProblem): boolean {
  return one.path === other.path && one.message === other.message
}
