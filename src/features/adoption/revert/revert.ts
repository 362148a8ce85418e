import { refusedError, exitCode, type ExitCode } from '#base/errors.ts'
import type { DeployError } from '#base/errors.ts'
import { combineErrors } from '#base/errors.ts'
import { removeBackupTimer } from '#features/backups/api.ts'
import { observeMembers } from '#found/observe-members.ts'
import { narrowed } from '#inventory/find-node.ts'
import type { Cluster } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { turnOf } from '#observe/members.ts'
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

/** Lets converted members run again as before. */
export function revert(names: string, options: ChangeOptions & ConsentOptions): Promise<ExitCode> {
  return withSession({ command: 'adopt --revert' }, options, async (session) => {
    const { cluster, ask, emit } = session
    const named = narrowed(cluster, names, '--revert')
    const { observed } = await observeMembers(session)
    const runsAsBefore = (name: string): boolean => {
      const host = reached(observed, name)
      return host?.found !== undefined && readAdopted(cluster, host) === undefined
    }
    // Skip the members that an interrupted run has already reverted.
    const on = new Set([...(named ?? [])].filter((name) => !runsAsBefore(name)))
    if (on.size === 0) {
      emit({ type: 'note', message: `${names} runs as before already` })
      return exitCode.done
    }
    refuseUnread(observed, on)
    const store = await session.state.openPki()
    const recordOf = (name: string) => readAdopted(cluster, reached(observed, name))
    const reasons = [
      ...[...on].flatMap((name) => whyNot(cluster, name, observed, store)),
      ...(await requiringUnits(session, on)),
      ...(await Promise.all([...on].map((name) => replacedProgram(session, name, recordOf(name))))).flat(),
    ]
    if (reasons.length > 0)
      throw combineErrors(reasons, `${reasons.length} reasons prevent the return; nothing was changed`)
    if (cluster.tls.mode === 'mutual' && options.allowAccessChanges !== true)
      await confirmReadmitted(
        ask,
        store?.revoked ?? [],
        [...on].flatMap((name) => recordOf(name) ?? []),
      )
    if (!(await ask.confirm(`Return ${[...on].join(', ')} to the previous tool?`, '--yes'))) throw notConfirmed()
    // Backups that the inventory asks for continue.
    const timers = cluster.backup?.isDefault === true ? [removeBackupTimer] : []
    const stages = [stage('the members run as before', [revertMembers, ...timers])]
    const turns = reachedHosts(observed)
      .filter(([name]) => on.has(name))
      .toSorted(([, one], [, other]) => turnOf(one) - turnOf(other))
    for (const [name] of turns) {
      // Members that were returned before count for the quorum, too.
      const now = await observeMembers(session)
      const about = { ...adopting, scope: someMembers, isCertain: true, operation: 'adopt' } as const
      await runStages({ ...session, cluster: now.cluster, on: new Set([name]) }, stages, options, about)
    }
    emit({ type: 'note', message: `${[...on].join(', ')}: returned to the previous tool, with the same data` })
    return exitCode.done
  })
}

/** The previous set-up still has its old release, addresses and CA. */
function whyNot(cluster: Cluster, name: string, observed: ObservedState, store: PkiStore | undefined): DeployError[] {
  const on = reached(observed, name)
  const node = cluster.nodes.find((each) => each.name === name)
  const adopted = readAdopted(cluster, on)
  const refused = (message: string, next?: string): DeployError[] => [refusedError({ host: name, message, next })]
  if (on === undefined || node === undefined || adopted === undefined)
    return refused('it was not converted by etcd-deploy adopt, so there is nothing to return to')
  const version = on.etcd?.status?.version ?? cluster.version
  if (version !== adopted.version)
    return refused(`it runs etcd ${version} now, and its previous set-up has ${adopted.version}`)
  if (peerUrl(cluster, node) !== adopted.peerUrl)
    return refused(`its peer URL is ${peerUrl(cluster, node)} now, and its previous set-up has ${adopted.peerUrl}`)
  if (store !== undefined && cluster.tls.mode !== 'off' && !store.trusted.includes(1))
    return refused('the members no longer trust the CA of its previous certificates')
  if (store?.peerName === 'required' && cluster.tls.mode !== 'off')
    return refused('the peer port admits only members now, and would reject its previous peer certificate')
  return []
}
