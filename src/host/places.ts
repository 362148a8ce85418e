import { setTimeout as sleep } from 'node:timers/promises'

import { DeployError } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import type { Connected } from './connected.ts'
import type { FindRoute } from './jump.ts'
import { confirmOnce } from './known-hosts/confirm-once.ts'
import { lookUp } from './known-hosts/host-key.ts'
import { noneAnswered, type Failure } from './none-answered.ts'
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
  const places = distinct(await Promise.all(targets.map((target) => transport.resolve(target))))
  const confirm = options.confirmHostKey && confirmOnce(name, options.confirmHostKey, places.length, graceMs)
  const attempts = places.map((target, index) => {
    const abandon = new AbortController()
    const connection = logIn(transport, routes, target, name, options, {
      abandoned: abandon.signal,
      others: places.filter((place) => place !== target),
      ...(confirm && { confirmHostKey: confirm.at(index) }),
    }).finally(() => confirm?.settled(index))
    return { target, abandon, connection }
  })
  const best = await preferredSuccess(
    attempts.map(({ connection }) => connection),
    graceMs,
  )
  const found = best === undefined ? undefined : attempts[best]
  if (found === undefined) {
    options.signal.throwIfAborted()
    throw whyNone(name, places, await Promise.allSettled(attempts.map(({ connection }) => connection)))
  }
  await Promise.all(attempts.slice(attempts.indexOf(found) + 1).map(untilKeyIsSaved))
  for (const loser of attempts.filter((attempt) => attempt !== found)) {
    loser.abandon.abort()
    loser.connection.then(
      (connection) => connection.end(),
      () => {},
    )
  }
  return found.connection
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
  const known = await lookUp(target).catch(() => undefined)
  if (known?.lines.length === 0)
    await Promise.race([connection.catch(() => {}), sleep(newAddressMs, undefined, { ref: false })])
}

const newAddressMs = 5000

/** Removes duplicates: two names may lead to the same address in OpenSSH's configuration. */
function distinct(targets: readonly SshTarget[]): SshTarget[] {
  return [...new Map(targets.map((target) => [JSON.stringify({ ...target, defaulted: [] }), target])).values()]
}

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
  options.past.of(name, target).mayBegin(options.askPerson !== undefined)
  // Do not pass `confirm` to the route: it is for this host's key, and jump hosts have their own keys.
  const route = await routes(name, target, options, abandoned)
  const signal = AbortSignal.any([options.signal, abandoned])
  try {
    const connection = await transport.logIn(name, target, route.way, { ...options, ...confirm, signal }, others)
    void connection.ended.then(route.leave)
    return connection
  } catch (error) {
    route.leave()
    throw error
  }
}

function whyNone(
  name: string,
  places: readonly SshTarget[],
  outcomes: readonly PromiseSettledResult<unknown>[],
): unknown {
  const failures: Failure[] = []
  for (const [index, target] of places.entries()) {
    const outcome = outcomes[index]
    const error: unknown = outcome?.status === 'rejected' ? outcome.reason : undefined
    if (!(error instanceof DeployError)) return error
    failures.push({ target, error })
  }
  return failures.length === 1 ? failures[0]?.error : noneAnswered(name, failures)
}
