import type { Emit } from '#engine/events.ts'
import type { Lock } from '#etcd/snapshot/locks.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ClientReading } from '#observe/clients/parse.ts'
import { addressesHit } from '#session/clients/cut.ts'
import { clientsText } from '#session/clients/text.ts'
import { cleanLine } from '#ui/text.ts'
import { countText } from '#ui/units.ts'

export type Message = Extract<Parameters<Emit>[0], { type: 'note' | 'warning' }>

export const allComeBack: Message = {
  type: 'warning',
  code: 'old-locks',
  message: 'all locks in the data come back, so a client that has given up a lock can hold it again',
  next: ['stop the clients until the locks have expired'],
}

/** Says what becomes of the locks in the data. */
export function storedLockMessages(
  leftOut: readonly string[],
  current: readonly Lock[],
  { hasPresent, hasTime }: { hasPresent: boolean; hasTime: boolean },
): Message[] {
  const unread = `the present cluster cannot be read, and the data ${hasTime ? 'is' : 'may be'} older than their TTL`
  const [whyNot, why] = hasPresent
    ? ['they were released or changed since', 'the present cluster still has them']
    : [unread, 'the data is younger than their TTL']
  const dropped: Message = {
    type: 'warning',
    code: 'locks-left-out',
    message: `locks (keys with a short lease) are left out, because ${whyNot}: ${namesText(leftOut)}`,
    next: ['if you need them, stop all clients and add --allow-old-locks'],
  }
  const message = `locks (keys with a short lease) stay for one more TTL, and are then free even if their holder has not noticed; they stay because ${why}: ${namesText(current.map(({ key }) => key))}`
  return [...(leftOut.length > 0 ? [dropped] : []), ...(current.length > 0 ? [{ type: 'note', message } as const] : [])]
}

export function lostLocksWarning(keys: readonly string[]): Message {
  return {
    type: 'warning',
    code: 'locks-lost',
    message: `these locks are held now, but are missing or outdated in the data, so another client can take them before their holders notice: ${namesText(keys)}`,
    next: ['if a lock must never have two holders, stop its clients before the restore'],
  }
}

export const locksUnknown: Message = {
  type: 'warning',
  code: 'locks-lost',
  message: 'not all present leases could be read, so the data may lack further locks that are held now',
}

/** `reading` is undefined if no member runs. */
export function clientsMessage(cluster: Cluster, reading?: ClientReading): Message {
  const advice =
    'clients with a lease or a cache, such as kube-apiserver, controllers and schedulers, must be stopped before the restore, or restarted after it'
  const connections = reading?.connections ?? []
  if (connections.length === 0) return { type: 'note', message: advice }
  const names = clientsText(cluster, addressesHit(connections), connections)
  return {
    type: 'warning',
    code: 'client-at-risk',
    message: `${advice}; connected now: ${names}`,
    next: ['prefer to stop them: until its restart, a client can write what it has cached'],
  }
}

/** kube-apiserver writes these keys again by itself, so they need no warning. */
export function withoutHeartbeats(keys: readonly string[]): string[] {
  return keys.filter((key) => !key.includes('/masterleases/'))
}

const maxNames = 10
const maxPrefixes = 5

/** Of a long list, names only the keys that look like a lock, and counts the others by their prefix. */
export function namesText(keys: readonly string[]): string {
  const { locks = [], others = [] } = Object.groupBy(keys, (key) =>
    /leader|lock|elect/i.test(key) ? 'locks' : 'others',
  )
  if (keys.length <= maxNames) return [...locks, ...others].map(keyText).join(', ')
  const groups = Map.groupBy([...locks.slice(maxNames), ...others], (key) => /^\/?[^/]+\//.exec(key)?.[0] ?? '')
  const largest = [...groups]
    .filter(([prefix]) => prefix !== '')
    .toSorted(([, a], [, b]) => b.length - a.length)
    .slice(0, maxPrefixes)
  const named = locks.slice(0, maxNames)
  const rest = largest.reduce((left, [, group]) => left - group.length, keys.length - named.length)
  const counts = largest.map(([prefix, group]) => `${countText(group.length, 'key')} in ${keyText(prefix)}`)
  return [...named.map(keyText), ...counts, ...(rest > 0 ? [countText(rest, 'other key')] : [])].join(', ')
}

function keyText(key: string): string {
  return cleanLine(Buffer.from(key, 'latin1').toString(), 100)
}
