import { exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Wave } from '#engine/plan.ts'
import { refuse } from '#engine/refuse.ts'
import { checkBackupSpace } from '#features/backups/api.ts'
import { memberList } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { membershipProblems } from '#preflight/members/membership.ts'
import { memberRemarks } from '#preflight/remarks.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { openProvider } from '#session/stages/etcd-provider.ts'
import { announceZones } from '#session/zones.ts'
import type { PlannedOperations } from './plan-operations.ts'
import { briefPlanText, planText } from './plan-text.ts'
import { answerPlan, checkedState, wavesOf } from './plan-waves.ts'

const asUp = { commandWithOn: 'up', renewsOld: true } as const

/** Shows what applying the inventory would change: by `up`, and by the operations that some edits need before it. */
export function plan(options: ChangeOptions & { detailedExitcode?: true }): Promise<ExitCode> {
  return withSession({ command: 'plan' }, options, async (session) => {
    const { cluster } = session
    const reader = await openProvider(session, asUp)
    const { default: playbook, followUps } = await import('../../../playbooks/up.ts')
    const observed = await checkedState(session, reader)

    // `up` begins where the operations end. It refuses any difference of the members that they have left.
    const operations = await operationsBeforeUp(session, options, observed)
    const beforeUp = operations?.predicted ?? observed
    if (operations !== undefined) refuse(session, membershipProblems(cluster, beforeUp))
    const provider = operations ? await openProvider(session, { ...asUp, formation: operations.formation }) : reader
    const waves = await wavesOf(session, provider, playbook.stages, beforeUp)
    refuse(session, await checkBackupSpace(session))
    await announceZones(session, cluster.nodes)

    const isUnsure =
      !provider.hasBinaries() && reachedHosts(observed).some(([, hostState]) => hostState.process !== undefined)
    const consequence = operations
      ? ''
      : '; if they differ from their source, up replaces them and restarts the members'
    const notChecked = isUnsure
      ? [`the binaries, as etcd ${cluster.version} is not in the cache of this controller${consequence}`]
      : []
    const inPki = await provider.toBeMade(beforeUp)
    const ofUp: Wave<unknown>[] = [...waves]
    const facts = { observed, predicted: beforeUp, reissued: provider.dueClients(beforeUp) }
    for (const followUp of followUps) ofUp.push(...((await followUp.plan?.(session, options, facts)) ?? []))
    const after = waves.flat().reduce((state, change) => change.predict(state), beforeUp)
    const restarted = ofUp.flat().flatMap(({ takesDown }) => takesDown ?? [])
    refuse(session, memberRemarks(cluster, observed, after, restarted))

    const up = { line: suggest`up ${options.on !== undefined && ['--on', options.on]}`, notes: [], waves: ofUp }
    const hasWorkForUp = ofUp.length > 0 || (operations === undefined && inPki.length > 0)
    const commands = [...(operations?.commands ?? []), ...(hasWorkForUp ? [up] : [])]
    const textOf = options.verbose === true ? planText : briefPlanText
    await answerPlan(session, options, { inPki, commands, notChecked, namesCommands: operations !== undefined }, textOf)
    return commands.length > 0 && options.detailedExitcode === true ? exitCode.differs : exitCode.done
  })
}

/** Returns undefined if the members match the inventory, or if their differences are no edits of the user. */
async function operationsBeforeUp(
  session: Session,
  options: ChangeOptions,
  observed: ObservedState,
): Promise<PlannedOperations | undefined> {
  // Operations take no `--on`, and they would undo the changes of a colleague that an outdated file lacks.
  if (session.on !== undefined || session.sharing?.isInventoryOld === true) return undefined
  if (memberList(observed) === undefined || membershipProblems(session.cluster, observed).length === 0) return undefined
  return (await import('./plan-operations.ts')).planOperations(session, options, observed)
}
