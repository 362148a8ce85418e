import { exitCode, type ExitCode } from '../../base/errors.ts'
import { refuse } from '../../engine/refuse.ts'
import { memberRemarks } from '../../preflight/remarks.ts'
import { openProvider } from '../../session/etcd-provider.ts'
import type { ChangeOptions } from '../../session/options.ts'
import { answerPlan, planWaves } from './plan-waves.ts'
import { withSession } from '../../session/session.ts'
import { planAfterRun } from '../../session/after-run.ts'
import { adviceOfFeatures } from '../../session/feature.ts'

export function plan(options: ChangeOptions & { detailedExitcode?: true }): Promise<ExitCode> {
  return withSession({ command: 'plan' }, options, async (session) => {
    const provider = await openProvider(session)
    const { default: playbook } = await import('../../../playbooks/up.ts')
    const { seen, waves } = await planWaves(session, provider, playbook.stages)
    const after = waves.flat().reduce((state, change) => change.predict(state), seen)
    refuse(session, memberRemarks(session.cluster, seen, after))
    refuse(session, await adviceOfFeatures(session))
    const inPki = await provider.toBeMade(seen)
    const all = [...waves, ...(await planAfterRun(session, options, provider.dueClients(seen)))]
    await answerPlan(session, options, { inPki, waves: all })
    return all.length + inPki.length > 0 && options.detailedExitcode === true ? exitCode.differs : exitCode.done
  })
}
