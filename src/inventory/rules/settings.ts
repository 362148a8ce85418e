import { checkVersion } from '#etcd/releases/versions.ts'
import { checkSettings, type SettingProblem } from '#etcd/settings/settings.ts'
import type { Inventory } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'
import type { InventoryVerdict } from './all.ts'

type Values = Record<string, unknown>

/** Checks the settings for all members, and those of each node, against the flags of this etcd version. */
export function settingsProblems(inventory: Partly<Inventory>): InventoryVerdict {
  const checked = checkVersion(inventory.version)
  if ('message' in checked) return { problems: [], warnings: [] }
  const { version } = checked
  const commonSettings: Values = inventory.settings ?? {}
  const common = checkSettings(commonSettings, version)
  const problems = common.problems.map((problem) => located(problem, ['settings']))
  const warnings = common.warnings.map((warning) => `settings: ${warning}`)

  for (const [name, node] of Object.entries(inventory.nodes ?? {})) {
    const nodeSettings: Values | undefined = node?.settings
    if (nodeSettings === undefined) continue
    const merged = checkSettings({ ...commonSettings, ...nodeSettings }, version)
    // The merged settings repeat the problems of the common ones, which are reported above. Keep a problem only if the
    // node sets that flag itself, or if the common settings alone do not have it.
    const newProblems = merged.problems.filter(
      (problem) => !(!Object.hasOwn(nodeSettings, problem.path) && common.problems.some((one) => same(one, problem))),
    )
    problems.push(...newProblems.map((problem) => located(problem, ['nodes', name, 'settings'])))
    warnings.push(
      ...merged.warnings
        .filter((warning) => !common.warnings.includes(warning))
        .map((warning) => `nodes.${name}.settings: ${warning}`),
    )
    warnings.push(...unevenSettings(name, commonSettings, nodeSettings))
  }
  return { problems, warnings }
}

const uniformFlags = ['heartbeat-interval', 'election-timeout', 'quota-backend-bytes']

/** Members with different timing cause needless elections, and the smallest quota stops the writes of all members. */
function unevenSettings(name: string, commonSettings: Values, nodeSettings: Values): string[] {
  const uneven = uniformFlags.filter(
    (flag) => nodeSettings[flag] !== undefined && nodeSettings[flag] !== commonSettings[flag],
  )
  return uneven.map((flag) => `nodes.${name}.settings.${flag}: should be the same on all members`)
}

function located({ path, message, next }: SettingProblem, above: string[]): InventoryProblem {
  return { path: [...above, path], reason: next === undefined ? message : `${message}; ${next}` }
}

function same(one: SettingProblem, other: SettingProblem): boolean {
  return one.path === other.path && one.message === other.message
}
