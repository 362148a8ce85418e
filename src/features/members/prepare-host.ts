import type { NodeName } from '#inventory/model.ts'
import { reached } from '#observe/state.ts'
import { recordNames } from '#preflight/unfinished.ts'
import type { BeforeRun } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { applyStages } from '#session/stages/apply.ts'
import { openProvider } from '#session/stages/etcd-provider.ts'
import { singleChange } from '#session/stages/scope.ts'
import { accounts } from '#steps/accounts.ts'
import { binaries } from '#steps/binaries.ts'
import { directories } from '#steps/directories.ts'
import { stage } from '#steps/playbook.ts'
import type { JoinPlan } from './suspended.ts'

/**
 * Installs etcd on the new host of a member, before its replacement begins. So a host that cannot take etcd costs no
 * member, and leaves nothing to cancel. The host gets neither keys nor a unit, and `pki/` stays as it is.
 */
export async function prepareNewHost(
  session: Session,
  name: NodeName,
  { change }: JoinPlan,
  { observed, resumedRecord, unfinished }: BeforeRun,
): Promise<void> {
  const hostState = reached(observed, name)
  const hasMember = (hostState?.formed ?? hostState?.process) !== undefined
  if (resumedRecord !== undefined || hostState === undefined || hasMember) return
  const provider = await openProvider(session, {
    ...change,
    scope: { ...singleChange, writes: [] },
    // `checkController` has downloaded them.
    uses: { binaries: true, secretsOf: [] },
    operation: recordNames(unfinished),
    locksAtOnce: true,
  })
  const stages = [stage('the new host has etcd', [accounts, directories, binaries])]
  await applyStages({ ...session, on: new Set([name]) }, { stages, provider })
}
