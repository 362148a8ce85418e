import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import { expect } from 'vitest'

import { targetsOf, type Clients } from '../../instruments/recording.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { loadClients } from './cluster.ts'
import { ownEtcdctl } from './lost-hosts.ts'
import type { Site } from './site.ts'
import { untilHealthy } from './until-healthy.ts'

/** Writes values that do not compress, until a restore goes through one member. Ends early at the quota. */
export async function makeLarge(site: Site, megabytes = 36): Promise<void> {
  const targets = targetsOf(await loadClients(site))
  try {
    for (let index = 0; index < megabytes; index++)
      await targets[0]?.api.put(`large/${index}`, randomBytes(750_000).toString('base64'), 60_000)
  } catch (error) {
    if (!String(error).includes('space exceeded')) throw error
  } finally {
    for (const { api } of targets) api.close()
  }
}

/** Expects that exactly these hosts have voters, and that all have the same data. Nothing may write meanwhile. */
export async function expectEqualVoters(hosts: readonly NodeName[]): Promise<void> {
  const [first = 'node1'] = hosts
  const list = await hostOutput(first, `${ownEtcdctl} member list`)
  const voters = [...list.matchAll(/, started, (\w+), .*, false$/gm)].map(([, name = '']) => name)
  expect([voters.toSorted(), list.trim().split('\n').length], list).toEqual([hosts, hosts.length])
  // Older releases have no hash for the revision up to which a restore has compacted.
  await hostOutput(first, `${ownEtcdctl} put hashed yes`)
  const hashOf = async (host: NodeName): Promise<string | undefined> =>
    /"hash":(\d+)/.exec(await hostOutput(host, `${ownEtcdctl} endpoint hashkv -w json`))?.[1]
  await expect.poll(async () => new Set(await Promise.all(hosts.map(hashOf))).size, { timeout: 30_000 }).toBe(1)
}

export interface Writer {
  /** Waits until a member has acknowledged a further write. */
  untilAcknowledged(): Promise<void>
  /** Returns the keys whose writes were acknowledged. */
  stop(): Promise<string[]>
}

/** Writes through every endpoint, also while there is no cluster. The recorder would not accept the new IDs and revisions of a restore. */
export function writeEverywhere(clients: Clients): Writer {
  const acknowledged: string[] = []
  const stopped = new AbortController()
  const loops = targetsOf(clients).map(async ({ name, api }) => {
    for (let index = 0; !stopped.signal.aborted; index++) {
      const key = `written/${name}/${index}`
      await api.put(key, 'yes', 2000).then(
        () => acknowledged.push(key),
        () => {},
      )
      await sleep(200)
    }
    api.close()
  })
  return {
    async untilAcknowledged() {
      const before = acknowledged.length
      await untilHealthy(() => Promise.resolve(acknowledged.length > before))
    },
    async stop() {
      stopped.abort()
      await Promise.all(loops)
      return acknowledged
    },
  }
}

export async function expectWritten(host: NodeName, acknowledged: readonly string[]): Promise<void> {
  const keys = (await hostOutput(host, `${ownEtcdctl} get written/ --prefix --keys-only`)).split('\n')
  expect(acknowledged).not.toEqual([])
  expect(acknowledged.filter((key) => !keys.includes(key))).toEqual([])
}
