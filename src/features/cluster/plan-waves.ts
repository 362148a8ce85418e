import { observe } from '../../engine/observe.ts'
import { allWaves, narrow, type Wave } from '../../engine/plan.ts'
import type { Stage, Provider } from '../../engine/playbook.ts'
import { refuse } from '../../engine/refuse.ts'
import { colorsOf } from '../../ui/colors.ts'
import { planJson, planText } from './plan-text.ts'
import type { CommonOptions } from '../../session/options.ts'
import { contextOf, type Session } from '../../session/session.ts'

export async function planWaves<W, S, T>(
  session: Session,
  provider: Provider<W, S, T>,
  stages: readonly Stage<W, S, T>[],
): Promise<{ observed: S; waves: Wave<S>[] }> {
  const context = { ...contextOf(session), probes: provider.probes }
  const observed = provider.observedFrom(await observe(context, [...session.connections.keys()]))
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
  { inPki, waves }: { inPki: readonly string[]; waves: readonly Wave<S>[] },
  textOf = planText,
): Promise<void> {
  if (options.json === true) return answer(`${JSON.stringify(planJson(cluster.name, inPki, waves))}\n`)
  answer(`${textOf(inPki, waves, await colorsOf('stdout'))}\n`)
}
