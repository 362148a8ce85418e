import { observeWith } from '#engine/observe.ts'
import { allWaves, narrow, type Wave } from '#engine/plan.ts'
import type { Stage, Provider } from '#engine/playbook.ts'
import { refuse } from '#engine/refuse.ts'
import type { CommonOptions } from '#session/options.ts'
import { contextOf, type Session } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { jsonText } from '#ui/json.ts'
import { planJson, planText, type PlanJson } from './plan-text.ts'

/** Reads the hosts, runs the checks, and returns the changes that the stages would make, without applying any. */
export async function planWaves<W, S, T>(
  session: Session,
  provider: Provider<W, S, T>,
  stages: readonly Stage<W, S, T>[],
): Promise<{ observed: S; waves: Wave<S>[] }> {
  const context = { ...contextOf(session), probes: provider.probes }
  const observed = await observeWith(provider, context)
  refuse(session, provider.check(observed))
  const desired = await provider.prepare(observed, { purpose: 'plan' })
  if (desired === undefined) throw new Error('nothing was prepared')
  refuse(session, provider.checkDesired(desired, observed))
  const waves = stages.flatMap((stage) =>
    allWaves({ ...stage, steps: narrow(stage.steps, session.on) }, desired, observed),
  )
  return { observed, waves }
}

/** Prints the plan on stdout. `inPki`: the changes in `pki/`. */
export async function answerPlan<S>(
  { cluster, answer }: Session,
  options: CommonOptions,
  { inPki, waves, notChecked = [] }: { inPki: readonly string[]; waves: readonly Wave<S>[]; notChecked?: string[] },
  textOf = planText,
): Promise<void> {
  const json: PlanJson = { ...planJson(cluster.name, inPki, waves), ...(notChecked.length > 0 && { notChecked }) }
  if (options.json === true) return answer(`${jsonText(json)}\n`)
  answer(`${textOf(inPki, waves, await loadColorsFor('stdout'))}\n`)
  for (const what of notChecked) answer(`Not checked: ${what}.\n`)
}
