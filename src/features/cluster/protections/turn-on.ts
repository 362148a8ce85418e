import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Wave } from '#engine/plan.ts'
import { refuse } from '#engine/refuse.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { checkAtStart, compaction, protectionsText, type Protection } from '#etcd/settings/protections.ts'
import type { Cluster } from '#inventory/model.ts'
import { stopOrderOf } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { confirmQuorumImpact } from '#session/confirm.ts'
import { saveOnController } from '#session/operation/snapshot-before.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { checkSameData } from '#session/stages/same-data.ts'
import { configuration } from '#steps/configuration.ts'
import { stage } from '#steps/playbook.ts'
import { rollingRestart } from '#steps/rolling-restart.ts'

/**
 * Protections are settings of etcd that guard its data, such as compaction and corruption checks. This compares the
 * members' data, saves a snapshot, then applies the `pending` ones, with a rolling restart if needed.
 */
export async function turnOnProtections(
  session: Session,
  options: ChangeOptions,
  observed: ObservedState,
  pending: readonly Protection[],
): Promise<void> {
  const { cluster, emit } = session
  if (needsDowntime(cluster, pending) && options.allowDowntime !== true)
    throw new DeployError({
      code: 'protections-pending',
      message: `all other changes are made, but turning on ${protectionsText(pending)} needs a restart, and ${downtimeText}`,
      next: `when the clients can wait for some seconds: ${suggest`up --allow-downtime`}`,
      exitCode: exitCode.differs,
    })
  emit({ type: 'note', message: `turning on ${protectionsText(pending)}` })

  const names = needsRestart(pending) ? cluster.nodes.map(({ name }) => name) : []
  await confirmQuorumImpact(session, options, { names, why: 'to turn on protections' }, observed)

  // Once etcd checks for corruption at its start, a member whose data differs cannot start, so compare them first.
  refuse(session, await checkSameData(session, observed))

  // Save a snapshot, because the first compaction deletes the history that `keys restore` could use.
  await saveOnController(session, observed)

  const stages = [stage("the members have etcd's protections", [configuration, rollingRestart])]
  await runStages(session, stages, options, { turnsOnProtections: true, locksAtOnce: true })
}

/** The changes that `plan` shows for this. They are never applied, so they have no script. */
export function planProtections(
  cluster: Cluster,
  observed: ObservedState,
  pending: readonly Protection[],
): Wave<unknown>[] {
  const why = [
    `to turn on ${protectionsText(pending)}`,
    ...(pending.includes(compaction) ? ['etcd then deletes old history, by default after an hour'] : []),
    "up first compares the members' data and saves a snapshot",
    ...(needsDowntime(cluster, pending) ? [`it needs --allow-downtime, as ${downtimeText}`] : []),
  ].join('; ')
  const changes = reachedHosts(observed)
    .toSorted(([, a], [, b]) => stopOrderOf(a) - stopOrderOf(b))
    .map(([host]) => ({ host, why, script: { text: '' }, timeoutMs: 0, predict: (state: unknown) => state }))
  return needsRestart(pending)
    ? changes.map((change) => [{ ...change, what: 'restart the member', takesDown: change.host }])
    : [changes.map((change) => ({ ...change, what: 'write the settings' }))]
}

/** The corruption check at start does nothing for a running member, so it alone is no reason for a restart. */
function needsRestart(pending: readonly Protection[]): boolean {
  return pending.some((protection) => protection !== checkAtStart)
}

function needsDowntime({ nodes }: Cluster, pending: readonly Protection[]): boolean {
  return needsRestart(pending) && nodes.length <= quorumOf(nodes.length)
}

const downtimeText = 'a cluster of one or two members serves no client during a restart'
