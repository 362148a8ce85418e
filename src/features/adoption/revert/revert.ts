import { refusedError, exitCode, type ExitCode } from '#base/errors.ts'
import type { DeployError } from '#base/errors.ts'
import { combineErrors } from '#base/errors.ts'
import { removeBackupTimer } from '#features/backups/api.ts'
import { observeMembers } from '#found/observe-members.ts'
import { narrowed } from '#inventory/find-node.ts'
import type { Cluster } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { stopOrderOf } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { someMembers } from '#session/stages/scope.ts'
import { stage } from '#steps/playbook.ts'
import { readAdopted } from '../adopted.ts'
import { adopting } from '../change.ts'
import { revertMembers } from '../conversion/steps.ts'
import type { ConsentOptions } from '../differences/consent.ts'
import { refuseUnread } from '../survey/unread-hosts.ts'
import { confirmReadmitted } from './readmitted.ts'
import { replacedProgram } from './replaced-program.ts'
import { requiringUnits } from './requiring-units.ts'

/**
 * Runs `adopt --revert`. `adopt` converts members that another tool has set up, so that etcd-deploy runs them. This
 * hands the members in `names` back to that tool, one at a time.
 */
export function revert(names: string, options: ChangeOptions & ConsentOptions): Promise<ExitCode> {
  return withSession({ command: 'adopt --revert' }, options, async (session) => {
    const { cluster, ask, emit } = session
    const named = narrowed(cluster, names, '--revert')
    const { observed } = await observeMembers(session)
    const runsAsBefore = (name: string): boolean => {
      const host = reached(observed, name)
      // The previous tool runs the member (`found`), and the host no longer has the record of a conversion.
      return host?.found !== undefined && readAdopted(cluster, host) === undefined
    }
    // Skip the members that an interrupted run has already reverted.
    const selectedNodes = new Set([...(named ?? [])].filter((name) => !runsAsBefore(name)))
    if (selectedNodes.size === 0) {
      emit({ type: 'note', message: `${names} runs as before already` })
      return exitCode.done
    }
    refuseUnread(observed, selectedNodes)
    const store = await session.state.openPki()
    const conversionRecordOf = (name: string) => readAdopted(cluster, reached(observed, name))
    const refusals = [
      ...[...selectedNodes].flatMap((name) => revertRefusals(cluster, name, observed, store)),
      ...(await requiringUnits(session, selectedNodes)),
      ...(
        await Promise.all([...selectedNodes].map((name) => replacedProgram(session, name, conversionRecordOf(name))))
      ).flat(),
    ]
    if (refusals.length > 0)
      throw combineErrors(refusals, `${refusals.length} reasons prevent the return; nothing was changed`)
    // The previous set-up admits the clients that were revoked since the conversion, so ask for consent.
    if (cluster.tls.mode === 'mutual' && options.allowAccessChanges !== true)
      await confirmReadmitted(
        ask,
        store?.revoked ?? [],
        [...selectedNodes].flatMap((name) => conversionRecordOf(name) ?? []),
      )
    if (!(await ask.confirm(`Return ${[...selectedNodes].join(', ')} to the previous tool?`, '--yes')))
      throw notConfirmed()
    // Remove the backup timer if it exists only by default. Backups that the inventory asks for continue.
    const timers = cluster.backup?.isDefault === true ? [removeBackupTimer] : []
    const stages = [stage('the members run as before', [revertMembers, ...timers])]
    const inStopOrder = reachedHosts(observed)
      .filter(([name]) => selectedNodes.has(name))
      .toSorted(([, one], [, other]) => stopOrderOf(one) - stopOrderOf(other))
    for (const [name] of inStopOrder) {
      // Read the members again, so that the quorum check also counts those that the previous tool runs by now.
      const current = await observeMembers(session)
      // Run with the options of a conversion and the checks of `up --on`. Lock the hosts at once, as there is always
      // something to change. `operation` lets the run proceed even if an `adopt` is unfinished.
      const runSettings = { ...adopting, scope: someMembers, locksAtOnce: true, operation: 'adopt' } as const
      await runStages({ ...session, cluster: current.cluster, on: new Set([name]) }, stages, options, runSettings)
    }
    emit({
      type: 'note',
      message: `${[...selectedNodes].join(', ')}: returned to the previous tool, with the same data`,
    })
    return exitCode.done
  })
}

/**
 * Returns why this member cannot be reverted. The previous set-up still has the old release, addresses and CA, so these
 * must be unchanged.
 */
function revertRefusals(
  cluster: Cluster,
  name: string,
  observed: ObservedState,
  store: PkiStore | undefined,
): DeployError[] {
  const hostState = reached(observed, name)
  const node = cluster.nodes.find((each) => each.name === name)
  const adopted = readAdopted(cluster, hostState)
  const refused = (message: string, next?: string): DeployError[] => [refusedError({ host: name, message, next })]
  if (hostState === undefined || node === undefined || adopted === undefined)
    return refused('it was not converted by etcd-deploy adopt, so there is nothing to return to')
  const version = hostState.etcd?.status?.version ?? cluster.version
  if (version !== adopted.version)
    return refused(`it runs etcd ${version} now, and its previous set-up has ${adopted.version}`)
  if (peerUrl(cluster, node) !== adopted.peerUrl)
    return refused(`its peer URL is ${peerUrl(cluster, node)} now, and its previous set-up has ${adopted.peerUrl}`)
  // `trusted` has the generations of the CA. The first is the one that the conversion has imported.
  if (store !== undefined && cluster.tls.mode !== 'off' && !store.trusted.includes(1))
    return refused('the members no longer trust the CA of its previous certificates')
  if (store?.peerName === 'required' && cluster.tls.mode !== 'off')
    return refused('the peer port admits only members now, and would reject its previous peer certificate')
  return []
}
