import { DeployError, exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { adminName } from '#desired/certificate-requests.ts'
import type { Cluster } from '#inventory/model.ts'
import { localClientAddress } from '#inventory/network/urls.ts'
import { hiddenHold } from '#observe/holds.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import type { RevocationReason } from '#pki/revocation/reasons.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { confirmDisruption } from '#session/clients/before.ts'
import { needStore, withLocalSession } from '#session/local-session.ts'
import { besideOperation } from '#session/operation/beside.ts'
import type { ChangeOptions } from '#session/options.ts'
import { checkThenAlways } from '#session/prove-then.ts'
import { withSession, type Session } from '#session/session.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { singleChange } from '#session/stages/scope.ts'
import { endConnections } from '../connections/end.ts'
import { proveRefused } from '../verify-refused.ts'
import { planRevocation, revoke } from './revoke-in-pki.ts'

export interface RevokeOptions extends ChangeOptions {
  /** Revokes only the target's earlier certificates, and keeps its current ones. */
  previous?: true
  reason: RevocationReason
}

/**
 * `certs revoke`: records the revocation in `pki/`, installs the new revocation list on every host, and ends the open
 * connections. `target` is a serial number, or the name of a client or node. If interrupted, the same command resumes.
 */
export async function certsRevoke(target: string, options: RevokeOptions): Promise<ExitCode> {
  // The first session reads `pki/` and asks the user. It sets `onHosts` to the work that needs the hosts, which runs in
  // a second session.
  let onHosts: (() => Promise<ExitCode>) | undefined
  const code = await withLocalSession({ ...options, fetches: 'certs revoke' }, async (local) => {
    const { cluster, ask, printNote, colors } = local
    const store = needStore(local)
    const plan = planRevocation(store, cluster, target, options)
    if (plan.serials.length + plan.already.length === 0) {
      printNote(`${target} has no previous certificate`)
      return exitCode.done
    }
    for (const serial of plan.already) printNote(`already revoked: ${serial}`)
    for (const warning of [...plan.warnings, plan.caveat ?? []].flat()) printNote(`${colors.yellow('!')} ${warning}`)
    if (plan.warnings.length > 0 && !(await ask.confirm(`Revoke ${target}?`, '--yes'))) {
      throw refusedError({ message: 'nothing was revoked' })
    }
    // `hostsTime` is the time on the host whose clock is furthest behind. A certificate that has expired by then has
    // expired for every member.
    const revokeInPki = async (report: (line: string) => void, hostsTime?: Date): Promise<void> => {
      if (plan.serials.length > 0)
        await revoke(store, plan, options.reason, { ...crlTimes(cluster, new Date()), hostsTime })
      for (const serial of plan.serials) report(`revoked: ${serial}`)
      // `requested` is set if an external CA has signed the certificate.
      if (store.issued.some(({ serial, requested }) => requested !== undefined && plan.serials.includes(serial)))
        report('only the members of this cluster learn of the revocation: for other services, revoke it at your CA too')
    }
    // No cluster is bootstrapped, so no member needs the list. The hosts are needed only if they store a shared copy of
    // `pki/` (`cluster.state`).
    if (store.records.formed === undefined) {
      const revokeInSharedState = async ({ sharing }: Session): Promise<ExitCode> => {
        if (plan.serials.length > 0) await sharing?.changing(() => revokeInPki(printNote))
        return exitCode.done
      }
      if (cluster.state === undefined) await revokeInPki(printNote)
      else onHosts = () => withSession({ command: 'certs revoke' }, options, revokeInSharedState)
      return exitCode.done
    }
    // Open the CA key now, as its passphrase cannot be asked for once the live view has begun.
    if (plan.serials.length > 0) await store.proveKey()
    // Include the serials that are already revoked: an interrupted run may have recorded them in pki/ only.
    const serials = [...plan.serials, ...plan.already]
    onHosts = () =>
      withSession({ command: 'certs revoke' }, options, async (connected) => {
        // Keep the first session's reader of secrets, which has already asked for the passphrase.
        const session = { ...connected, reveal: local.reveal }
        const observed = await observeHosts(session)
        const runOptions = await checkedRunOptions(session, observed)
        const clients = store.issued.filter((leaf) => isUsersClient(leaf) && plan.serials.includes(leaf.serial))
        if (cluster.tls.mode === 'mutual' && clients.length > 0)
          await confirmDisruption(session, {
            what: `the members will reject ${options.previous ? 'the previous certificates of ' : ''}${target}, and restart if they have connections`,
            fix: ['a client that uses such a certificate needs another one; all others reconnect'],
            // `change` is what clients must replace to keep working. `intends` says that locking out the revoked
            // certificates is the purpose of the command, and no accident.
            change: 'certificate',
            intends: 'revoked',
          })
        const report = options.json === true ? printNote : (message: string) => session.emit({ type: 'note', message })
        const write = (): Promise<void> => revokeInPki(report, earliestClock(observed))
        // `sharing` is set if controllers share `pki/` through the hosts. The change must then be stored there too.
        await session.sharing?.beforeApplying('certificates')
        if (plan.serials.length > 0) await (session.sharing?.changing(write) ?? write())
        await revokeOnHosts(session, options, runOptions, { store, serials })
        refuseUnenforced(cluster, store, serials)
        return exitCode.done
      })
    return exitCode.done
  })
  return code === exitCode.done && onHosts !== undefined ? onHosts() : code
}

/**
 * Runs the checks before anything is revoked, and returns the options for the run on the hosts. If no host answers, it
 * checks nothing, so that `pki/` still records the revocation for the next `up`.
 */
async function checkedRunOptions(session: Session, observed: ObservedState): Promise<ChangeRun> {
  const baseOptions = { scope: singleChange, withoutUnreachable: true } as const
  if (reachedHosts(observed).length === 0) return baseOptions
  // If an operation such as an upgrade is unfinished, `change` makes the checks accept the members as it has left them.
  const { unfinished, change } = await besideOperation(session, { command: 'certs revoke' }, observed)
  await refuseEarly(session, observed, { ...change, ...baseOptions, recorded: unfinished })
  return { ...change, ...baseOptions }
}

function earliestClock(observed: ObservedState): Date | undefined {
  const clocksMs = reachedHosts(observed).map(([, { clock }]) => clock.hostMs)
  return clocksMs.length === 0 ? undefined : new Date(Math.min(...clocksMs))
}

/** Installs the revocation list on every host, verifies that the members obey it, and ends the older connections. */
async function revokeOnHosts(
  session: Session,
  options: ChangeOptions,
  runOptions: ChangeRun,
  { store, serials }: { store: PkiStore; serials: readonly string[] },
): Promise<void> {
  const { mode } = session.cluster.tls
  const { default: playbook } = await import('../../../../playbooks/revoke.ts')
  const { observed } = await runStages(session, playbook.stages, options, runOptions)
  const clients = store.issued.filter(({ serial, kind }) => kind === 'client' && serials.includes(serial))
  const verifyAllRejected = async (): Promise<void> => {
    if (mode === 'mutual')
      for (const leaf of clients.slice(-maxTestedCertificates)) await verifyRejected(session, store.load(leaf))
  }
  const failIfUnreached = (): Promise<void> => {
    // A held member gets the list before it starts.
    const missing = [...observed.hosts.keys()].filter((name) => !reached(observed, name) && !hiddenHold(observed, name))
    if (missing.length === 0) return Promise.resolve()
    const error = new DeployError({
      message: `the revocation list is not on ${missing.join(', ')}, which could not be reached`,
      next: `to install it there later, and end the connections, run the same command again${runOptions.operation === undefined ? `, or: ${suggest`up`}` : ''}`,
    })
    return Promise.reject(error)
  }
  const endOldConnections = async (): Promise<void> => {
    if (mode === 'off') return
    await endConnections(session, options, observed, { serials, change: runOptions })
    if (mode === 'mutual' && reachedHosts(observed).length === observed.hosts.size)
      session.emit({ type: 'note', message: 'verified: no connection from before the revocation is open' })
  }
  // `checkThenAlways` runs its second function even if the first one throws, so the connections end in any case.
  await checkThenAlways(session, failIfUnreached, () => checkThenAlways(session, verifyAllRejected, endOldConnections))
}

/**
 * Only this many of the newest revoked certificates are tested. All are in one list, so the result holds for the rest.
 */
const maxTestedCertificates = 5

/**
 * Fails if the revocation has no effect, because the TLS mode asks clients for no certificate. The revocation stays
 * recorded, and takes effect once the members ask for one.
 */
function refuseUnenforced({ tls: { mode }, auth }: Cluster, store: PkiStore, serials: readonly string[]): void {
  const hostSerials = new Set(store.issued.flatMap((leaf) => (isUsersClient(leaf) ? [] : leaf.serial)))
  if (mode === 'mutual' || (mode === 'server' && serials.every((serial) => hostSerials.has(serial)))) return
  throw new DeployError({
    code: 'revocation-ineffective',
    exitCode: exitCode.differs,
    message: `the certificate is revoked, but with tls.mode '${mode}' a client needs none, and keeps its access`,
    next: [
      ...(auth === undefined ? [] : [`remove its user from auth.users, then run: ${suggest`up`}`]),
      `to require certificates: ${suggest`tls enable --mode mutual`}`,
    ],
  })
}

async function verifyRejected(session: Session, leaf: StoredLeaf): Promise<void> {
  // Open pki/ again, as the stages may have replaced the admin certificate.
  const valid = (await session.state.openPki())?.leaf(adminName, 'client')
  if (valid === undefined) {
    const message = `could not check that members reject ${leaf.name}: pki/ has no valid certificate to compare with`
    return session.emit({ type: 'warning', message })
  }
  const { refused, admitted, notSeen } = await proveRefused(session, leaf, (node) => ({
    address: localClientAddress(node),
    port: node.client.port,
    valid,
  }))
  for (const { host, why } of notSeen)
    session.emit({ type: 'warning', host, message: `could not check that it rejects ${leaf.name}: ${why}` })
  if (refused.length > 0)
    session.emit({
      type: 'note',
      message: `verified: ${leaf.name}, serial ${leaf.serial}, is rejected by ${refused.join(', ')}`,
    })
  if (admitted.length === 0) return
  throw new DeployError({
    message: `${leaf.name} can still connect to ${admitted.join(', ')}, although its certificate is revoked`,
    tried: `connect with serial ${leaf.serial}`,
    answered: 'the member accepted the connection',
    next: [
      `to see whether members run with the settings of the inventory: ${suggest`status`}`,
      `if they do not: ${suggest`restart`}`,
    ],
  })
}
