import { setTimeout as sleep } from 'node:timers/promises'

import { DeployError } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import type { Connected } from './connected.ts'
import type { FindRoute } from './jump.ts'
import { confirmOnce } from './known-hosts/confirm-once.ts'
import { lookUpHostKeys } from './known-hosts/host-key.ts'
import { noneAnswered, type LoginFailure } from './none-answered.ts'
import { preferredSuccess } from './preferred-success.ts'
import type { Attempting, LoginOptions } from './ssh2/client.ts'
import type { Transport } from './transport.ts'

/**
 * Logs in to a host that has several possible addresses, the first preferred. Tries all at the same time, because a
 * dead address may not answer before the timeout.
 */
export async function logInAtAny<C extends Connected, Way>(
  transport: Transport<C, Way>,
  routes: FindRoute<Way>,
  targets: readonly SshTarget[],
  name: string,
  options: Attempting,
): Promise<C> {
  const addresses = distinct(await Promise.all(targets.map((target) => transport.resolve(target))))
  const hostKeyQuestion = options.confirmHostKey && confirmOnce(name, options.confirmHostKey, addresses.length, graceMs)
  const attempts = addresses.map((target, index) => {
    const abandon = new AbortController()
    const connection = logIn(transport, routes, target, name, options, {
      abandoned: abandon.signal,
      others: addresses.filter((address) => address !== target),
      ...(hostKeyQuestion && { confirmHostKey: hostKeyQuestion.at(index) }),
    }).finally(() => hostKeyQuestion?.settled(index))
    return { target, abandon, connection }
  })
  const winnerIndex = await preferredSuccess(
    attempts.map(({ connection }) => connection),
    graceMs,
  )
  const winner = winnerIndex === undefined ? undefined : attempts[winnerIndex]
  if (winner === undefined) {
    options.signal.throwIfAborted()
    throw combinedError(name, addresses, await Promise.allSettled(attempts.map(({ connection }) => connection)))
  }
  // While a host changes its address, the old one is preferred and may still win. Before the logins at the new
  // addresses are cancelled, give them the time to save the host key.
  await Promise.all(attempts.slice(attempts.indexOf(winner) + 1).map(untilKeyIsSaved))
  for (const loser of attempts.filter((attempt) => attempt !== winner)) {
    loser.abandon.abort()
    loser.connection.then(
      (connection) => connection.end(),
      () => {},
    )
  }
  return winner.connection
}

/** How long to wait for a preferred address after another one has answered. */
const graceMs = 1000

/**
 * Waits a while for the login at a new address, which saves the host's key for that address. The next command knows
 * only the new address, and needs this key.
 */
async function untilKeyIsSaved({
  target,
  connection,
}: {
  target: SshTarget
  connection: Promise<unknown>
}): Promise<void> {
  const knownHostKeys = await lookUpHostKeys(target).catch(() => undefined)
  if (knownHostKeys?.lines.length === 0)
    await Promise.race([connection.catch(() => {}), sleep(newAddressWaitMs, undefined, { ref: false })])
}

const newAddressWaitMs = 5000

/** Removes duplicates: two names may lead to the same address in OpenSSH's configuration. */
function distinct(targets: readonly SshTarget[]): SshTarget[] {
  // `defaulted` only says where the settings came from, so it does not count.
  return [...new Map(targets.map((target) => [JSON.stringify({ ...target, defaulted: [] }), target])).values()]
}

/**
 * Logs in at one address. `abandoned` aborts when another address has won, and `others` are the host's other addresses.
 */
async function logIn<C extends Connected, Way>(
  transport: Transport<C, Way>,
  routes: FindRoute<Way>,
  target: SshTarget,
  name: string,
  options: Attempting,
  {
    abandoned,
    others,
    ...confirm
  }: Pick<LoginOptions, 'confirmHostKey'> & { abandoned: AbortSignal; others: readonly SshTarget[] },
): Promise<C> {
  // Throws if an earlier login of this run was refused, or needed a second factor that nobody can enter now.
  options.past.of(name, target).throwIfNotRepeatable(options.askPerson !== undefined)
  // Do not pass `confirm` to the route: it is for this host's key, and jump hosts have their own keys.
  const route = await routes(name, target, options, abandoned)
  const signal = AbortSignal.any([options.signal, abandoned])
  try {
    const connection = await transport.logIn(name, target, route.way, { ...options, ...confirm, signal }, others)
    // The route may use a shared connection to a jump host, which `leave` releases.
    void connection.ended.then(route.leave)
    return connection
  } catch (error) {
    route.leave()
    throw error
  }
}

function combinedError(
  name: string,
  addresses: readonly SshTarget[],
  outcomes: readonly PromiseSettledResult<unknown>[],
): unknown {
  const failures: LoginFailure[] = []
  for (const [index, target] of addresses.entries()) {
    const outcome = outcomes[index]
    const error: unknown = outcome?.status === 'rejected' ? outcome.reason : undefined
    if (!(error instanceof DeployError)) return error
    failures.push({ target, error })
  }
  return failures.length === 1 ? failures[0]?.error : noneAnswered(name, failures)
}
