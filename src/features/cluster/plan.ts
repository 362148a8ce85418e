import { exitCode, type ExitCode } from '#base/errors.ts'
import type { Wave } from '#engine/plan.ts'
import { refuse } from '#engine/refuse.ts'
import { checkBackupSpace } from '#features/backups/api.ts'
import { reachedHosts } from '#observe/state.ts'
import { memberRemarks } from '#preflight/remarks.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { openProvider } from '#session/stages/etcd-provider.ts'
import { briefPlanText, planText } from './plan-text.ts'
import { answerPlan, planWaves } from './plan-waves.ts'

export function plan(options: ChangeOptions & { detailedExitcode?: true }): Promise<ExitCode> {
  return withSession({ command: 'plan' }, options, async (session) => {
    const provider = await openProvider(session, { commandWithOn: 'up', renewsOld: true })
    const { default: playbook, followUps } = await import('../../../playbooks/up.ts')
    const { observed, waves } = await planWaves(session, provider, playbook.stages)
    const after = waves.flat().reduce((state, change) => change.predict(state), observed)
    refuse(session, memberRemarks(session.cluster, observed, after))
    refuse(session, await checkBackupSpace(session))
    const isUnsure =
      !provider.hasBinaries() && reachedHosts(observed).some(([, hostState]) => hostState.process !== undefined)
    const notChecked = isUnsure
      ? [
          `the binaries, as etcd ${session.cluster.version} is not in the cache of this controller; if they differ from their source, up replaces them and restarts the members`,
        ]
      : []
    const inPki = await provider.toBeMade(observed)
    const all: Wave<unknown>[] = [...waves]
    const facts = { observed, reissued: provider.dueClients(observed) }
    for (const followUp of followUps) all.push(...((await followUp.plan?.(session, options, facts)) ?? []))
    await answerPlan(
      session,
      options,
      { inPki, waves: all, notChecked },
      options.verbose === true ? planText : briefPlanText,
    )
    return all.length + inPki.length > 0 && options.detailedExitcode === true ? exitCode.differs : exitCode.done
  })
}
