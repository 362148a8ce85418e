import { exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { peerPortOf } from '#desired/peer-port.ts'
import { refuse } from '#engine/refuse.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { openPeerPort } from '#preflight/certificates/peer-port.ts'
import { checkNoneHeld } from '#preflight/holds.ts'
import { confirmRestarts, notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { checkThenAlways } from '#session/prove-then.ts'
import { withSession } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { singleChange } from '#session/stages/scope.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { proveCertificates } from '../verify.ts'
import { checkPeerIsolation, preventsAdoptRevert, isPeerIsolationDue, preparePeerIsolation } from './isolate.ts'
import { provePeerIsolation } from './verify.ts'

/**
 * Runs `tls isolate-peers`, which restricts a running cluster's peer port to members. They first get peer certificates
 * with a reserved common name, and then restart to admit only that name. `pki/` stores the progress, so the same
 * command resumes an interrupted run.
 */
export function isolatePeers(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'tls isolate-peers' }, options, async (fullSession) => {
    const all = await observeHosts(fullSession)
    const session = withoutNewNodes(fullSession, all)
    const { cluster, state } = session
    const observed = hostsOf(cluster, all)
    const before = await state.openPki()
    const isDue = isPeerIsolationDue(cluster, before)
    // If there is nothing for this command to do, and the port still admits others, as without TLS, refuse with the
    // reason.
    const whyStillOpen = isDue ? undefined : openPeerPort(peerPortOf(cluster, before))
    if (whyStillOpen !== undefined) throw refusedError(whyStillOpen)
    if (isDue) refuse(session, checkNoneHeld(cluster, observed, 'tls isolate-peers'))
    await refuseEarly(session, observed, { recorded: await state.record.read() })
    refuse(session, checkPeerIsolation(cluster, before))
    // If controllers share `pki/` through the hosts, test its passphrase before anything changes.
    if (isDue) await session.sharing?.provePassphrase()
    if (
      isDue &&
      preventsAdoptRevert(before) &&
      !(await session.ask.confirm('Admit only members at the peer port?', '--yes'))
    )
      throw notConfirmed()
    if (isDue) await confirmRestarts(session, options, 'to admit only members at the peer port', observed)
    await preparePeerIsolation(session, options)
    const { admitPeers } = await import('../../../../playbooks/isolate-peers.ts')
    await runStages(session, admitPeers.stages, options, { scope: singleChange })
    const store = await state.openPki()
    const prove = async (): Promise<void> => store && proveCertificates(session, options, store)
    // The second check runs even if the first one throws.
    await checkThenAlways(session, prove, () => provePeerIsolation(session))
    return exitCode.done
  })
}
