import { exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { peerPortOf } from '#desired/peer-port.ts'
import { refuse } from '#engine/refuse.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { openPeerPort } from '#preflight/certificates/peer-port.ts'
import { confirmRestarts, notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { proveThen } from '#session/prove-then.ts'
import { withSession } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { ownChange } from '#session/stages/scope.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { proveCertificates } from '../verify.ts'
import { checkPeerIsolation, endsRevert, isPeerIsolationDue, preparePeerIsolation } from './isolate.ts'
import { provePeerIsolation } from './verify.ts'

/** Restricts a running cluster's peer port to members. `pki/` stores the stage, so no operation record is needed. */
export function isolatePeers(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'tls isolate-peers' }, options, async (whole) => {
    const all = await observeHosts(whole)
    const session = withoutNewNodes(whole, all)
    const { cluster, state } = session
    const observed = hostsOf(cluster, all)
    const before = await state.openPki()
    const isDue = isPeerIsolationDue(cluster, before)
    const open = isDue ? undefined : openPeerPort(peerPortOf(cluster, before))
    if (open !== undefined) throw refusedError(open)
    await refuseEarly(session, observed, { recorded: await state.record.read() })
    refuse(session, checkPeerIsolation(cluster, before))
    if (isDue) await session.sharing?.provePassphrase()
    if (isDue && endsRevert(before) && !(await session.ask.confirm('Admit only members at the peer port?', '--yes')))
      throw notConfirmed()
    if (isDue) await confirmRestarts(session, options, 'to admit only members at the peer port', observed)
    await preparePeerIsolation(session, options)
    const { admitPeers } = await import('../../../../playbooks/isolate-peers.ts')
    await runStages(session, admitPeers.stages, options, { scope: ownChange })
    const store = await state.openPki()
    const prove = async (): Promise<void> => store && proveCertificates(session, options, store)
    await proveThen(session, prove, () => provePeerIsolation(session))
    return exitCode.done
  })
}
