import { DeployError, exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { localClientAddress } from '#inventory/network/urls.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached, reachedHosts } from '#observe/state.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import type { RevocationReason } from '#pki/revocation/reasons.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { confirmCut } from '#session/clients/before.ts'
import { needStore, withLocalSession } from '#session/local-session.ts'
import { besideOperation } from '#session/operation/beside.ts'
import type { CommonOptions } from '#session/options.ts'
import { proveThen } from '#session/prove-then.ts'
import { withSession, type Session } from '#session/session.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { ownChange } from '#session/stages/scope.ts'
import { proveRefused } from '../verify-refused.ts'
import { planRevocation, revoke } from './revoke-in-pki.ts'

export interface RevokeOptions extends CommonOptions {
  reason: RevocationReason
}

/** Checks the hosts, revokes in `pki/`, then on every host. If interrupted, the same command resumes. */
export async function certsRevoke(target: string, options: RevokeOptions): Promise<ExitCode> {
  let onHosts: (() => Promise<ExitCode>) | undefined
  const code = await withLocalSession({ ...options, fetches: 'certs revoke' }, async (local) => {
    const { cluster, ask, printNote, colors } = local
    const store = needStore(local)
    const plan = planRevocation(store, cluster, target)
    for (const serial of plan.already) printNote(`already revoked: ${serial}`)
    for (const warning of [...plan.warnings, plan.caveat ?? []].flat()) printNote(`${colors.yellow('!')} ${warning}`)
    if (plan.warnings.length > 0 && !(await ask.confirm(`Revoke ${target}?`, '--yes'))) {
      throw refusedError({ message: 'nothing was revoked' })
    }
    const inPki = async (report: (line: string) => void): Promise<void> => {
      if (plan.serials.length > 0) await revoke(store, plan, options.reason, crlTimes(cluster, new Date()))
      for (const serial of plan.serials) report(`revoked: ${serial}`)
      if (store.issued.some(({ serial, requested }) => requested !== undefined && plan.serials.includes(serial)))
        report('only the members of this cluster learn of the revocation: for other services, revoke it at your CA too')
    }
    if (store.records.formed === undefined) {
      const stored = async ({ sharing }: Session): Promise<ExitCode> => {
        if (plan.serials.length > 0) await sharing?.changing(() => inPki(printNote))
        return exitCode.done
      }
      if (cluster.state === undefined) await inPki(printNote)
      else onHosts = () => withSession({ command: 'certs revoke' }, options, stored)
      return exitCode.done
    }
    // A passphrase must be asked for before the live view begins.
    if (plan.serials.length > 0) await store.proveKey()
    // An interrupted run may have revoked some in pki/, but not on the hosts.
    const serials = [...plan.serials, ...plan.already]
    const clients = store.issued.filter(({ serial, kind }) => kind === 'client' && serials.includes(serial))
    onHosts = () =>
      withSession({ command: 'certs revoke' }, options, async (connected) => {
        const session = { ...connected, reveal: local.reveal }
        const change = await checkedChange(session)
        if (cluster.tls.mode === 'mutual' && clients.some(({ serial }) => plan.serials.includes(serial)))
          await confirmCut(session, {
            what: `the members will reject ${target} at its next connection`,
            fix: ['a client that uses this certificate needs another one'],
            change: 'certificate',
            intends: 'revoked',
          })
        const report = options.json === true ? printNote : (message: string) => session.emit({ type: 'note', message })
        await session.sharing?.beforeApplying('certificates')
        if (plan.serials.length > 0) await (session.sharing?.changing(() => inPki(report)) ?? inPki(report))
        return pushRevocationList(session, options, change, { store, revoked: clients.map((leaf) => store.load(leaf)) })
      })
    return exitCode.done
  })
  return code === exitCode.done && onHosts !== undefined ? onHosts() : code
}

/** Runs the preflight before revoking. If no host answers, `pki/` still records the revocation for the next `up`. */
async function checkedChange(session: Session): Promise<ChangeRun> {
  const observed = await observeHosts(session)
  const always = { scope: ownChange, withoutUnreachable: true } as const
  if (reachedHosts(observed).length === 0) return always
  const { unfinished, change } = await besideOperation(session, { command: 'certs revoke' }, observed)
  await refuseEarly(session, observed, { ...change, ...always, recorded: unfinished })
  return { ...change, ...always }
}

/** Installs the revocation list on every host, then verifies that the members reject the `revoked` certificates. */
async function pushRevocationList(
  session: Session,
  options: CommonOptions,
  change: ChangeRun,
  { store, revoked }: { store: PkiStore; revoked: readonly StoredLeaf[] },
): Promise<ExitCode> {
  const { default: playbook } = await import('../../../../playbooks/revoke.ts')
  const { observed } = await runStages(session, playbook.stages, options, change)
  const proveAll = async (): Promise<void> => {
    if (session.cluster.tls.mode === 'mutual') for (const leaf of revoked) await prove(session, store, leaf)
  }
  const missing = [...observed.hosts.keys()].filter((name) => reached(observed, name) === undefined)
  return proveThen(session, proveAll, async () => {
    if (missing.length === 0) return exitCode.done
    throw new DeployError({
      message: `the revocation list is not on ${missing.join(', ')}, which could not be reached`,
      next: `to install it there later: ${change.operation === undefined ? suggest`up` : 'run the same command again'}`,
    })
  })
}

async function prove(session: Session, store: PkiStore, leaf: StoredLeaf): Promise<void> {
  const valid = store.leaf(adminName, 'client')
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
