import { DeployError, exitCode, refusedError, usageError, type ExitCode } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import { bytesContent } from '#desired/file.ts'
import { refuse } from '#engine/refuse.ts'
import { root } from '#inventory/auth-names.ts'
import type { Node } from '#inventory/model.ts'
import { passwordFile } from '#login/passwords.ts'
import { observeHosts } from '#observe/hosts.ts'
import { wrongHostProblems } from '#observe/identity.ts'
import { acceptedPassword, lacksLogin } from '#observe/login.ts'
import { isHealthy, isLeader } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { makeThrowawayRoot } from '#pki/throwaway-root.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { confirmQuorumImpact, notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import { withLocks } from '#session/with-locks.ts'
import { passwordReset, startAfterReset } from '#steps/login/reset-root-password.ts'
import { keepOnHosts } from './keep-on-hosts.ts'
import { secretOf } from './restored/decide.ts'
import { tokenKinds } from './tokens/kinds.ts'
import { warnOfOldPatroni } from './tokens/old-patroni.ts'
import { warnOfKeptTokens, warnOfOldTokens } from './tokens/warnings.ts'
import { askingReader, compare, nothingFound, refuseUnusable } from './users/compare.ts'
import { notePassword, recordingPasswords } from './users/passwords.ts'
import { needMemberForAuth, readAuthOn } from './users/read.ts'

/** Gives root the password of the inventory without a login. The change goes through raft, so no write is lost. */
export function authResetRoot(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'auth enable --reset-root' }, options, async (whole) => {
    const { cluster, emit } = whole
    const secret = await newPassword(whole)
    const { sha256 } = bytesContent((await passwordFile(secret, cluster.name)).reveal())
    await withLocks(whole, async (session) => {
      const first = await observeHosts(session)
      await refuseOtherHosts(session, first)
      const observed = await resume(session, first, sha256)
      // An interrupted run may have set it.
      const isSet = acceptedPassword(observed) === sha256
      if (isSet) await keepOnHosts(session, secret)
      const node = isSet ? needMemberForAuth(cluster, observed) : await reset(session, options, secret, observed)
      const found = await readAuthOn(session, node)
      const store = await session.state.openPki()
      await recordingPasswords(store, found.clusterId, new Map([[root, secret]]), async () => {})
      warnOfOldTokens(session, { observed, found }, [{ kind: 'password', user: root, roles: [root], what: '', why }])
    })
    emit({ type: 'note', message: 'root has the password of the inventory, and the hosts keep it' })
    return exitCode.done
  })
}

const why = 'the present password of root is unknown'

async function newPassword(session: Session): Promise<Secret> {
  const { auth } = session.cluster
  const store = await session.state.openPki()
  const comparison = auth && (await compare({ ...auth, users: {} }, nothingFound, store, askingReader(session)))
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
  const clusterId = (await state.openPki())?.records.formed?.clusterId
  const others = cluster.nodes.filter(({ name }) => {
    const on = reached(observed, name)
    return on?.process !== undefined && (clusterId === undefined || on.formed?.clusterId !== clusterId)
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
    const on = reached(observed, node.name)
    const hasPassword = on?.files.get(loginLayoutOf(cluster).password)?.sha256 === sha256
    return hasPassword && !isHealthy(on) ? [startAfterReset(cluster, node)] : []
  })
  if (starts.length === 0) return observed
  const [failure] = await applyWave(session, starts, 1)
  if (failure !== undefined) throw failure
  return observeHosts(session)
}

async function reset(session: Session, options: ChangeOptions, secret: Secret, before: ObservedState): Promise<Node> {
  const { cluster, ask } = session
  const node = memberToRestart(session, before)
  refuse(session, checkDeletedData(cluster, before, new Set([node.name])))
  if (tokenKinds(before).signed.length > 0) {
    warnOfKeptTokens(session)
    await warnOfOldPatroni(session, node.name, 'users')
  }
  const question = `${node.name} restarts twice, and clients with a password must log in again. Replace the present password of root with that of the inventory?`
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  await confirmQuorumImpact(session, options, { names: [node.name], why }, await observeHosts(session))
  const store = await session.state.openPki()
  if (store !== undefined) await notePassword(store, root, secret)
  await keepOnHosts(session, secret)
  const [failure] = await applyWave(session, [passwordReset(cluster, node, await makeThrowawayRoot(), why)], 2)
  if (failure !== undefined) throw failure
  session.restarted.add(node.name)
  return node
}

function memberToRestart({ cluster }: Session, observed: ObservedState): Node {
  const healthy = cluster.nodes.flatMap((node) => {
    const on = reached(observed, node.name)
    return on !== undefined && isHealthy(on) ? [{ node, on }] : []
  })
  const chosen = healthy.find(({ on }) => !isLeader(on)) ?? healthy[0]
  if (chosen === undefined)
    throw new DeployError({
      message: 'no healthy member was reached, and a password can be changed only with quorum',
      next: `to see what is wrong: ${suggest`status`}`,
    })
  if (healthy.some(({ on }) => lacksLogin(on))) return chosen.node
  throw refusedError({
    message: 'etcd-deploy can still log in as root, so no member needs to restart',
    next: `to set the password of the inventory: ${suggest`up`}`,
  })
}
