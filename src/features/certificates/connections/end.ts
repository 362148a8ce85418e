import { DeployError, DeployErrors, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import { confirmDisruption } from '#session/clients/before.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { discardRollbackFiles } from '#steps/discard-rollback-files.ts'
import { stage } from '#steps/playbook.ts'
import { hostsWithDueSerials, progressOn } from './progress.ts'
import { memberSocketsProbe } from './sockets.ts'
import { recordConnections, restartWithOldConnections } from './steps.ts'

/**
 * Closes the connections that were opened before the revocation of `serials`, or before one that the hosts have
 * recorded. etcd checks a certificate only when a connection opens, so these would stay usable. The hosts must already
 * have the revocation list.
 */
export async function endConnections(
  session: Session,
  options: ChangeOptions,
  before: ObservedState,
  { serials = [], change = {} }: { serials?: readonly string[]; change?: ChangeRun } = {},
): Promise<void> {
  const { cluster, emit, on } = session
  // `on` has the nodes of `--on`, and is undefined for all nodes.
  const isTarget = (host: NodeName): boolean => on?.has(host) !== false
  if (!hostsWithDueSerials(cluster, before, serials).some(isTarget)) return
  // Both runs below also read the members' sockets. `locksAtOnce` locks the hosts at once, as there is work to do.
  const run: ChangeRun = { ...change, probes: [...(change.probes ?? []), memberSocketsProbe], locksAtOnce: true }
  const recordStep = recordConnections(serials)

  // First record the open connections, so that later ones are not mistaken for old ones.
  const { observed } = await runStages(
    session,
    [stage('hosts have recorded the open connections', [recordStep])],
    options,
    {
      ...run,
      // Recording changes no member, so it needs none of the optional checks.
      scope: { checks: [], writes: [], settings: [] },
    },
  )
  const members = [...observed.hosts.keys()].filter(
    (host) => isTarget(host) && progressOn(cluster, observed, host) === 'open',
  )
  if (members.length === 0) return

  // etcd can close a connection only by a restart.
  try {
    // `operation` names another operation that is unfinished.
    if (change.operation !== undefined) throw waitsForOperation(change.operation)
    // Do not ask again if `certs revoke` has already asked about the clients. `watched` has the earlier steps of this
    // command that may disconnect clients, and `disruption` tells how.
    if (!session.watched.some(({ disruption }) => disruption?.intends === 'revoked'))
      await confirmDisruption(session, {
        what: `${members.join(', ')} will restart, to end the connections of revoked certificates`,
        fix: ['a client with a revoked certificate needs another one; all others reconnect'],
        intends: 'revoked',
      })
    const steps = [discardRollbackFiles, restartWithOldConnections, recordStep]
    const stages = [stage('no connection is older than the revocation', steps)]
    await runStages(session, stages, options, { ...run, scope: presentFiles })
  } catch (error) {
    if (session.signal.aborted) throw error
    const unrestarted = members.filter((host) => !session.restarted.has(host))
    emit({
      type: 'warning',
      code: 'revoked-yet-connected',
      message: `new connections are rejected, but revoked certificates may still be connected to ${(unrestarted.length > 0 ? unrestarted : members).join(', ')}`,
      next: hasRevokedMember(error)
        ? [`give the members new certificates, and end the connections: ${suggest`up`}`]
        : ['to end these connections, resolve the error below, then run the same command again'],
    })
    throw error
  }
}

function waitsForOperation(operation: string | readonly string[]): DeployError {
  return refusedError({
    code: 'operation-unfinished',
    message: `no member can restart while ${[operation].flat().join(' and ')} is unfinished`,
    next: `to see how to finish it: ${suggest`status`}`,
  })
}

/**
 * Whether the error is about a member's revoked certificates. The advice is then `up`, as repeating the command would
 * revoke the member's next certificates too.
 */
function hasRevokedMember(error: unknown): boolean {
  const problems = error instanceof DeployErrors ? error.problems : [error]
  return problems.some((each) => each instanceof DeployError && each.code === 'certificates-revoked')
}
