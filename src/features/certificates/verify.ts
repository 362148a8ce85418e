import { DeployError, combineErrors } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { PkiStore } from '#pki/store.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { provePeers, type PeerProof } from './verify-peers.ts'
import { proveServed, type ServedProof } from './verify-served.ts'

/** The options of the caller's run, which a restart inherits. */
type CallerRun = Omit<ChangeRun, 'scope'>

/**
 * Verifies with TLS handshakes that every member serves its newest certificates and that the other members accept them.
 * Restarts members that still serve previous ones, if the user agrees. `callerRun` names the caller's unfinished
 * operation, if any, which would otherwise refuse the restart.
 */
export async function proveCertificates(
  session: Session,
  options: ChangeOptions,
  store: PkiStore,
  callerRun: CallerRun = {},
): Promise<void> {
  const { emit } = session
  const runHandshakes = () => Promise.all([proveServed(session, store), provePeers(session, store)])
  let [served, peers] = await runHandshakes()
  if (served.stale.length > 0) {
    await restartStale(session, options, served, callerRun)
    ;[served, peers] = await runHandshakes()
    if (served.stale.length > 0)
      throw combineErrors(served.stale.map(stillStale), `${served.stale.length} new certificates are not in use`)
  }
  for (const { host, use, why } of served.notSeen)
    emit({ type: 'warning', host, message: `could not check which ${use} certificate the member serves: ${why}` })
  const peerHandshakes = reportPeerHandshakes(session, peers)
  emit({ type: 'note', message: summaryText(session, served, peerHandshakes) })
}

/**
 * Restarts the members that serve a previous certificate, with the files that they have (`presentFiles`). The caller's
 * `renewal` is left out, as the new certificates are already installed.
 */
async function restartStale(
  session: Session,
  options: ChangeOptions,
  { stale }: ServedProof,
  { renewal: _, ...callerRun }: CallerRun,
): Promise<void> {
  const hosts = [...new Set(stale.map(({ host }) => host))]
  for (const { host, use, serial, desired } of stale)
    session.emit({
      type: 'warning',
      host,
      message: `the member still serves its previous ${use} certificate (serial ${serial}, the new one is ${desired})`,
    })
  const question = `Restart ${hosts.join(', ')} one at a time, so that the new certificates are used?`
  if (!(await session.ask.confirm(question, '--yes')))
    throw combineErrors(stale.map(stillStale), 'new certificates are not in use')
  const { default: playbook } = await import('../../../playbooks/restart.ts')
  await runStages({ ...session, on: new Set(hosts) }, playbook(Date.now()).stages, options, {
    ...callerRun,
    scope: presentFiles,
    locksAtOnce: true,
  })
}

function stillStale({ host, use, serial, desired }: ServedProof['stale'][number]): DeployError {
  return new DeployError({
    message: `the member does not serve its newest ${use} certificate`,
    host,
    tried: 'a TLS handshake with the member',
    answered: `serial ${serial}, expected ${desired}`,
    next: ['check that no other program uses the port', suggest`restart --on ${host}`],
  })
}

/**
 * Warns of handshakes between members that could not be tested, and throws if one failed. Returns the number of
 * successful ones.
 */
function reportPeerHandshakes({ emit }: Session, { proved, failed, notSeen }: PeerProof): number {
  for (const [from, each] of Map.groupBy(notSeen, (pair) => pair.from)) {
    const others = each.map(({ to }) => to).join(', ')
    emit({
      type: 'warning',
      host: from,
      message: `could not check whether ${others} accept its peer certificate: ${each[0]?.why}`,
    })
  }
  if (failed.length === 0) return proved
  throw combineErrors(
    failed.map(
      ({ from, to, answered }) =>
        new DeployError({
          message: `the TLS handshake with ${to} failed`,
          host: from,
          tried: `a TLS handshake with the peer port of ${to}, with the peer certificate of ${from}`,
          answered,
          next: `check the connections between the members: ${suggest`status`}`,
        }),
    ),
    `${failed.length} handshakes between members failed`,
  )
}

function summaryText({ connections }: Session, { notSeen }: ServedProof, peerHandshakes: number): string {
  const hosts = [...connections].filter(([, { kind }]) => kind === 'connected').map(([name]) => name)
  const verifiedHosts = hosts.filter((host) => !notSeen.some((each) => each.host === host))
  const accepted = peerHandshakes === 0 ? '' : `; ${peerHandshakes} handshakes between members`
  if (verifiedHosts.length === 0 && peerHandshakes === 0)
    return 'the certificates are installed, but no TLS handshake could verify them'
  return `verified with TLS handshakes: newest certificates on ${verifiedHosts.join(', ') || 'no member'}${accepted}`
}
