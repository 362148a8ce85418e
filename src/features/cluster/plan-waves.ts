import { observeWith } from '#engine/observe.ts'
import { allWaves, narrow, type Wave } from '#engine/plan.ts'
import type { Stage, Provider } from '#engine/playbook.ts'
import { refuse } from '#engine/refuse.ts'
import type { CommonOptions } from '#session/options.ts'
import { contextOf, type Session } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { jsonText } from '#ui/json.ts'
import { planJson, planText, type Plan, type PlanJson } from './plan-text.ts'

/** Reads the hosts, and runs the checks that depend on them alone. */
export async function checkedState<W, S, T>(session: Session, provider: Provider<W, S, T>): Promise<S> {
  const observed = await observeWith(provider, { ...contextOf(session), probes: provider.probes })
  refuse(session, provider.check(observed))
  return observed
}

/** Runs the remaining checks, and returns the changes that the stages would make, without applying any. */
export async function wavesOf<W, S, T>(
  session: Session,
  provider: Provider<W, S, T>,
  stages: readonly Stage<W, S, T>[],
  observed: S,
): Promise<Wave<S>[]> {
  const desired = await provider.prepare(observed, { purpose: 'plan' })
  if (desired === undefined) throw new Error('nothing was prepared')
  refuse(session, provider.checkDesired(desired, observed))
  return stages.flatMap((stage) => allWaves({ ...stage, steps: narrow(stage.steps, session.on) }, desired, observed))
}

/** Prints the plan on stdout. */
export async function answerPlan(
  { cluster, answer }: Session,
  options: CommonOptions,
  { notChecked = [], ...plan }: Plan & { notChecked?: string[] },
  textOf = planText,
): Promise<void> {
  const json: PlanJson = { ...planJson(cluster.name, plan), ...(notChecked.length > 0 && { notChecked }) }
  if (options.json === true) return answer(`${jsonText(json)}\n`)
  const columns = columnsOf(process.stdout)
  answer(`${textOf(plan, await loadColorsFor('stdout'), columns)}\n`)
  for (const what of notChecked) answer(`${fit(`Not checked: ${what}.`, columns)}\n`)
}
