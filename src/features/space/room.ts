import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import type { Cluster } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { checkDefrag } from './checks.ts'
import { defragPays, healthyDatabases, type Database } from './databases.ts'

/** The size of the present keys, which no compaction frees. */
export interface Keys {
  leastBytes: number
  /** False if only a part was read. */
  isComplete: boolean
}

/**
 * Checks before the compaction that each disk has room for the defragmentation after it. Only if a disk is too small
 * for the data with its history, this reads the present keys to see how much of it stays.
 */
export async function checkRoom(session: Session, observed: ObservedState): Promise<Problem[]> {
  const { cluster } = session
  const databases = healthyDatabases(observed)
  const [first] = databases
  const unknown = roomProblems(cluster, observed, { leastBytes: 0, isComplete: false })
  if (first === undefined || unknown.length === 0 || unknown.some(({ warning }) => warning !== true)) return unknown
  return roomProblems(cluster, observed, await measureKeys(session, first, observed))
}

/**
 * Checks the disk space for each defragmentation. If a shortage is possible but not certain, this only warns, because
 * the compaction may be the only way to end the alarm NOSPACE.
 */
export function roomProblems(cluster: Cluster, observed: ObservedState, { leastBytes, isComplete }: Keys): Problem[] {
  return healthyDatabases(observed).flatMap((database) => {
    const { name, sizeBytes, inUseBytes = sizeBytes } = database
    const mostBytes = isComplete ? Math.min(inUseBytes, withPages * leastBytes) : inUseBytes
    const pays = (bytes: number): boolean => defragPays({ ...database, inUseBytes: bytes })
    const check = (bytes: number): Problem[] => checkDefrag(cluster, name, observed, bytes)
    const [doubt] = pays(leastBytes) ? check(mostBytes) : []
    if (doubt === undefined) return []
    const certain = check(pays(mostBytes) ? leastBytes : 0)
    if (certain.length > 0) return certain
    return warningOn(name, {
      message: `unless the compaction frees enough, ${doubt.error.message}, but ${doubt.error.answered}`,
      next: 'the command then ends after the compaction; to avoid that, free disk space first',
    })
  })
}

/** The ratio of a database's size to that of its keys and values, as its pages are only partly filled. */
const withPages = 1.5
const seconds = 30

async function measureKeys(session: Session, { name }: Database, observed: ObservedState): Promise<Keys> {
  const { cluster, connections, emit, signal } = session
  const what = `measure the present keys on ${name}, as disk space is short`
  const access = cluster.nodes.filter((node) => node.name === name).flatMap((node) => memberAccess(cluster, node))
  const revision = reached(observed, name)?.etcd?.status?.revision ?? 0n
  const script = { text: measure, args: [...access, String(revision), String(seconds)] }
  const { stdout } = await task(emit, { id: 'measure-keys', what }, () =>
    runScript(hostOf(connections, name), script, { what, signal, timeoutMs: 1000 * (seconds + 90) }),
  )
  const [, bytes = 0, all] = /^(\d+)( all)?$/m.exec(stdout) ?? []
  return { leastBytes: Number(bytes), isComplete: all !== undefined }
}

const measure = shellFile(import.meta.url, './measure-keys.sh')
