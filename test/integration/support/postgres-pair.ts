import { readFileSync } from 'node:fs'

import { expect } from 'vitest'

import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { configurePatroni, installPatroni, type PatroniSettings } from './patroni.ts'

// Two instances of PostgreSQL under Patroni, and a stream of inserts into them.

export const instances = { db1: 'node4', db2: 'node5' } as const satisfies Record<string, NodeName>
export type Instance = keyof typeof instances
const names = ['db1', 'db2'] as const
export const pairHosts: NodeName[] = Object.values(instances)

/** For `tls.clients.patroni`. */
export const pairDelivery = {
  to: pairHosts.map((host) => labHost(host).address),
  directory: '/etc/patroni/etcd',
  owner: 'postgres',
  reloadWith: ['systemctl', 'try-reload-or-restart', 'patroni'],
}

/** The default `ttl` and `retry_timeout`, with a faster loop. */
const timing = { ttl: 30, loop_wait: 2, retry_timeout: 10 }
const patience = { timeout: 150_000, interval: 1000 }

/** Resets both hosts. Call it before an `up` that delivers certificates to them. */
export async function installPair(version?: string): Promise<void> {
  await labReset(pairHosts)
  await Promise.all(pairHosts.map((host) => installPatroni(host, version)))
}

/** Starts db1 as the primary, db2 as its replica, and the inserts. `etcd`: the output of `endpoints --for patroni`. */
export async function startPair(etcd: string, dcs: PatroniSettings['dcs'] = {}): Promise<void> {
  await configurePair(etcd, dcs)
  await hostOutput(instances.db1, 'systemctl daemon-reload; systemctl start patroni')
  await expect.poll(primaries, patience).toEqual(['db1'])
  await expect
    .poll(() => onHost(instances.db1, patronictlLine('list')).then(({ stdout }) => stdout), patience)
    .toContain('Leader')
  await sql('db1', 'create table acknowledged (id bigint)')
  await hostOutput(instances.db2, 'systemctl daemon-reload; systemctl start patroni')
  const addresses = names.map((name) => `${name}=${labHost(instances[name]).address}`).join(' ')
  await hostOutput(
    writer,
    `cat >/var/tmp/inserts.py; systemd-run --quiet --unit inserts -p StandardOutput=file:${log} python3 /var/tmp/inserts.py ${addresses}`,
    readFileSync(new URL('./inserts.py', import.meta.url), 'utf8'),
  )
  await expectReplicates('db1')
}

/** Writes the configuration of both, and neither reloads nor restarts them. */
export async function configurePair(etcd: string, dcs: PatroniSettings['dcs'] = {}): Promise<void> {
  for (const name of names) await configurePatroni(instances[name], { name, etcd, dcs: { ...timing, ...dcs } })
}

export function patronictl(instance: Instance, words: string): Promise<string> {
  return hostOutput(instances[instance], patronictlLine(words))
}

export async function switchOver(to: Instance): Promise<void> {
  // Patroni refuses a candidate that has not yet reported its state.
  const line = patronictlLine(`switchover db --candidate ${to} --force`)
  const attempt = async (): Promise<Instance[]> => {
    if (!(await primaries()).includes(to)) await onHost(instances[to], line)
    return primaries()
  }
  await expect.poll(attempt, patience).toEqual([to])
  await expectReplicates(to)
}

/** The instances that accept writes now. */
export async function primaries(): Promise<Instance[]> {
  const answers = await Promise.all(names.map((name) => trySql(name, 'select pg_is_in_recovery()')))
  return names.filter((_, index) => answers[index] === 'f')
}

/** Waits until this instance acknowledges further rows. */
export async function expectWrites(primary: Instance): Promise<number> {
  const before = (await acknowledged()).rows.length
  const latest = async (): Promise<Row | undefined> => (await acknowledged()).rows.slice(before).at(-1)
  await expect.poll(async () => (await latest())?.by, patience).toBe(primary)
  return (await latest())?.id ?? 0
}

/** Waits until a new row of this instance has reached the other one. */
export async function expectReplicates(primary: Instance): Promise<void> {
  const id = await expectWrites(primary)
  await expect
    .poll(() => trySql(otherThan(primary), `select id from acknowledged where id = ${id}`), patience)
    .toBe(`${id}`)
}

/** Waits for a primary. Expects that it has all acknowledged rows, and that there have never been two primaries. */
export async function expectNoLoss(): Promise<void> {
  await expect.poll(primaries, patience).toHaveLength(1)
  const [primary = 'db1'] = await primaries()
  await expectWrites(primary)
  const { rows, twoPrimaries } = await acknowledged()
  const stored = new Set((await sql(primary, 'select id from acknowledged')).split('\n').map(Number))
  expect({ lostRows: rows.filter(({ id }) => !stored.has(id)).length, twoPrimaries }).toEqual({
    lostRows: 0,
    twoPrimaries: 0,
  })
}

export async function sql(instance: Instance, statement: string): Promise<string> {
  return (await hostOutput(instances[instance], psql, statement)).trim()
}

async function trySql(instance: Instance, statement: string): Promise<string> {
  return (await hostOutput(instances[instance], `${psql} 2>/dev/null || :`, statement)).trim()
}

interface Row {
  id: number
  by: string | undefined
}

async function acknowledged(): Promise<{ rows: Row[]; twoPrimaries: number }> {
  const text = await hostOutput(writer, `cat ${log}`)
  const rows = [...text.matchAll(/^row (\d+) (\w+)\n/gm)].map(([, id, by]) => ({ id: Number(id), by }))
  return { rows, twoPrimaries: text.match(/^two primaries$/gm)?.length ?? 0 }
}

function otherThan(name: Instance): Instance {
  return name === 'db1' ? 'db2' : 'db1'
}

/** Patroni from PyPI is in /opt/patroni. */
function patronictlLine(words: string): string {
  return `PYTHONPATH=/opt/patroni python3 -c 'from patroni.ctl import ctl; ctl()' -c /etc/patroni/config.yml ${words}`
}

const writer = instances.db1
const log = '/var/tmp/inserts.log'
const psql =
  'PGCONNECT_TIMEOUT=5 /usr/lib/postgresql/15/bin/psql -h 127.0.0.1 -p 5433 -U postgres -At -v ON_ERROR_STOP=1'
