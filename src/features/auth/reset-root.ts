import { DeployError, exitCode, refusedError, usageError, type ExitCode } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import { bytesContent } from '#desired/file.ts'
import { refuse } from '#engine/refuse.ts'
import { root } from '#inventory/auth-names.ts'
import type { Node } from '#inventory/model.ts'
import { passwordFile } from '#login/passwords.ts'
import { withoutHeld } from '#observe/holds.ts'
import { observeHosts } from '#observe/hosts.ts'
import { wrongHostProblems } from '#observe/identity.ts'
import { acceptedPassword, lacksLogin } from '#observe/login.ts'
import { isHealthy, isLeader } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { makeThrowawayRoot } from '#pki/throwaway-root.ts'
import { checkLostFiles } from '#preflight/data/lost-files.ts'
import { confirmQuorumImpact, notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import { withLocks } from '#session/with-locks.ts'
import { passwordReset, startAfterReset } from '#steps/login/reset-root-password.ts'
import { installRootPassword } from './keep-on-hosts.ts'
import { noteInvalidatedLogins } from './logins/invalidated.ts'
import { secretOf } from './restored/decide.ts'
import { tokenKinds } from './tokens/kinds.ts'
import { warnOfOldPatroni } from './tokens/old-patroni.ts'
import { warnOfKeptTokens, warnOfOldTokens } from './tokens/warnings.ts'
import { askingReader, compare, emptyAuth, refuseUnusable } from './users/compare.ts'
import { notePasswords, recordingPasswords } from './users/passwords.ts'
import { needMemberForAuth, readAuthOn } from './users/read.ts'

/**
 * Replaces a forgotten password of root with that of the inventory, without a login. One member restarts twice for
 * this. The change goes through raft, so no write is lost.
 */
export function authResetRoot(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'auth enable --reset-root' }, options, async (fullSession) => {
    const { cluster, emit } = fullSession
    const secret = await newPassword(fullSession)
    // The hosts keep the password of root in a file, which is compared by its checksum.
    const { sha256 } = bytesContent((await passwordFile(secret, cluster.name)).reveal())
    await withLocks(fullSession, async (session) => {
      const atStart = await observeHosts(session)
      await refuseOtherHosts(session, atStart)
      const observed = await resume(session, atStart, sha256)
      // An interrupted run may have set the password already.
      const isPasswordSet = acceptedPassword(observed) === sha256
      if (isPasswordSet) await installRootPassword(session, secret)
      const node = isPasswordSet
        ? needMemberForAuth(cluster, observed)
        : await reset(session, options, secret, observed)
      const currentAuth = await readAuthOn(session, node)
      const store = await session.state.openPki()
      // Record the password in `pki/`. The callback that would set it in etcd is empty, as that is done.
      await recordingPasswords(store, currentAuth.clusterId, new Map([[root, secret]]), async () => {})
      await noteInvalidatedLogins(store, [root])
      // Tokens from the old password stay valid for a while. The warning takes a list of changes, so describe this one.
      warnOfOldTokens(session, { observed, currentAuth }, [
        { kind: 'password', user: root, roles: [root], what: '', why },
      ])
    })
    emit({ type: 'note', message: 'root has the password of the inventory, and the hosts keep it' })
    return exitCode.done
  })
}

const why = 'the present password of root is unknown'

/**
 * Reads root's password from the source that the inventory names, and throws if it is missing or unusable. `compare`
 * does both. It gets an empty cluster to compare with, as etcd's users cannot be read without a login.
 */
async function newPassword(session: Session): Promise<Secret> {
  const { auth } = session.cluster
  const store = await session.state.openPki()
  const comparison = auth && (await compare({ ...auth, users: {} }, emptyAuth, store, askingReader(session)))
  refuseUnusable(comparison?.unusable ?? [])
  const secret = comparison && secretOf(comparison.passwords, root)
  if (secret !== undefined) return secret
  throw usageError(
    'the inventory has no password for root',
    "add the new one: auth: { root: { password: { env: 'ETCD_ROOT_PASSWORD' } } }",
  )
}

/** Refuses hosts that run a member of another cluster, which would also explain a rejected password. */
async function refuseOtherHosts(session: Session, observed: ObservedState): Promise<void> {
  const { cluster, state } = session
  refuse(session, wrongHostProblems(cluster, observed))
  // `formed` is the record of the bootstrap, both in `pki/` and on each host.
  const clusterId = (await state.openPki())?.records.formed?.clusterId
  const others = cluster.nodes.filter(({ name }) => {
    const hostState = reached(observed, name)
    return hostState?.process !== undefined && (clusterId === undefined || hostState.formed?.clusterId !== clusterId)
  })
  if (others.length === 0) return
  throw refusedError({
    host: others.map(({ name }) => name).join(', '),
    message: `the member does not belong to the cluster that ${cluster.pki.dir} records`,
    next: `check the addresses in the inventory, and use the newest pki/; then: ${suggest`status`}`,
  })
}

/**
 * Starts the unhealthy members that an interrupted reset has left, as other commands would need a login for that. Their
 * hosts already have the new password, whose checksum is `sha256`.
 */
async function resume(session: Session, observed: ObservedState, sha256: string): Promise<ObservedState> {
  const { cluster } = session
  const starts = cluster.nodes.flatMap((node) => {
    const hostState = reached(withoutHeld(cluster, observed), node.name)
    const hasPassword = hostState?.files.get(loginLayoutOf(cluster).password)?.sha256 === sha256
    return hasPassword && !isHealthy(hostState) ? [startAfterReset(cluster, node)] : []
  })
  if (starts.length === 0) return observed
  const [failure] = await applyWave(session, starts, 1)
  if (failure !== undefined) throw failure
  return observeHosts(session)
}

/** Asks for consent, and sets the password through one member, which it returns. */
async function reset(session: Session, options: ChangeOptions, secret: Secret, before: ObservedState): Promise<Node> {
  const { cluster, ask } = session
  const node = memberToRestart(session, before)
  refuse(session, checkLostFiles(cluster, before, new Set([node.name])))
  // If members sign their login tokens (JWT), a new password outdates the tokens of all clients.
  if (tokenKinds(before).signed.length > 0) {
    warnOfKeptTokens(session)
    await warnOfOldPatroni(session, node.name, 'users')
  }
  const question = `${node.name} restarts twice, and clients with a password must log in again. Replace the present password of root with that of the inventory?`
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  const latest = await observeHosts(session)
  // The member must still be healthy. The quorum check would let an unhealthy one restart unchecked, although it may
  // only have answered late and still vote.
  if (!isHealthy(reached(latest, node.name)))
    throw refusedError({
      host: node.name,
      message: 'the member has not answered again, so it is unknown whether its restart keeps the quorum',
      next: `check it with ${suggest`status`}, then run the same command again`,
    })
  await confirmQuorumImpact(session, options, { names: [node.name], why }, latest)
  const store = await session.state.openPki()
  if (store !== undefined) await notePasswords(store, new Map([[root, secret]]))
  await installRootPassword(session, secret)
  // A temporary certificate lets the script log in as root. The 2 numbers this batch of changes in the progress
  // display, after that of `resume`.
  const [failure] = await applyWave(session, [passwordReset(cluster, node, await makeThrowawayRoot(), why)], 2)
  if (failure !== undefined) throw failure
  session.restarted.add(node.name)
  return node
}

/** Chooses a healthy member, a follower if possible. Refuses if root can still log in, as no reset is needed then. */
function memberToRestart({ cluster }: Session, observed: ObservedState): Node {
  const healthy = cluster.nodes.flatMap((node) => {
    const hostState = reached(observed, node.name)
    return hostState !== undefined && isHealthy(hostState) ? [{ node, hostState }] : []
  })
  const chosen = healthy.find(({ hostState }) => !isLeader(hostState)) ?? healthy[0]
  if (chosen === undefined)
    throw new DeployError({
      message: 'no healthy member was reached, and a password can be changed only with quorum',
      next: `to see what is wrong: ${suggest`status`}`,
    })
  if (healthy.some(({ hostState }) => lacksLogin(hostState))) return chosen.node
  throw refusedError({
    message: 'etcd-deploy can still log in as root, so no member needs to restart',
    next: `to set the password of the inventory: ${suggest`up`}`,
  })
}
