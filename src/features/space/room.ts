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
import { defragPays, healthyDatabases, type MemberDatabase } from './databases.ts'

/** The size of the present keys and their values, which no compaction frees. It is at least `leastBytes`. */
export interface KeysSize {
  leastBytes: number
  /** False if only a part was read. */
  isComplete: boolean
}

/**
 * Checks before the compaction that each disk has free space for the defragmentation after it. If a disk is too small
 * for the data with its history, this measures the present keys, to see how much a compaction would leave.
 */
export async function checkRoomForDefrag(session: Session, observed: ObservedState): Promise<Problem[]> {
  const { cluster } = session
  const databases = healthyDatabases(observed)
  const [first] = databases
  const unmeasured = roomProblems(cluster, observed, { leastBytes: 0, isComplete: false })
  // Measuring helps only if a shortage is possible (a warning), but not certain (an error).
  if (first === undefined || unmeasured.length === 0 || unmeasured.some(({ warning }) => warning !== true))
    return unmeasured
  return roomProblems(cluster, observed, await measureKeys(session, first, observed))
}

/**
 * Checks the disk space for each defragmentation. If a shortage is possible but not certain, this only warns, because
 * the compaction may be the only way to end the alarm NOSPACE.
 */
export function roomProblems(
  cluster: Cluster,
  observed: ObservedState,
  { leastBytes, isComplete }: KeysSize,
): Problem[] {
  return healthyDatabases(observed).flatMap((database) => {
    const { name, sizeBytes, inUseBytes = sizeBytes } = database
    // After the compaction, between `leastBytes` and `mostBytes` will be in use.
    const mostBytes = isComplete ? Math.min(inUseBytes, pageOverhead * leastBytes) : inUseBytes
    // Given that `bytes` stay in use: whether a defragmentation is worth doing, and what would prevent it.
    const pays = (bytes: number): boolean => defragPays({ ...database, inUseBytes: bytes })
    const check = (bytes: number): Problem[] => checkDefrag(cluster, name, observed, bytes)
    const [possibleShortage] = pays(leastBytes) ? check(mostBytes) : []
    if (possibleShortage === undefined) return []
    // Refuse only for a problem that exists however much the compaction frees. If the member will be defragmented in
    // any case, check with the smallest size. Otherwise check with 0 bytes, which finds a missing tool or a full disk.
    const certain = check(pays(mostBytes) ? leastBytes : 0)
    if (certain.length > 0) return certain
    return warningOn(name, {
      message: `unless the compaction frees enough, ${possibleShortage.error.message}, but ${possibleShortage.error.answered}`,
      next: 'the command then ends after the compaction; to avoid that, free disk space first',
    })
  })
}

/** The ratio of a database's size to that of its keys and values, as its pages are only partly filled. */
const pageOverhead = 1.5
const measureLimitS = 30

async function measureKeys(session: Session, { name }: MemberDatabase, observed: ObservedState): Promise<KeysSize> {
  const { cluster, connections, emit, signal } = session
  const what = `measure the present keys on ${name}, as disk space is short`
  const access = cluster.nodes.filter((node) => node.name === name).flatMap((node) => memberAccess(cluster, node))
  const revision = reached(observed, name)?.etcd?.status?.revision ?? 0n
  const script = { text: measure, args: [...access, String(revision), String(measureLimitS)] }
  const { stdout } = await task(emit, { id: 'measure-keys', what }, () =>
    runScript(hostOf(connections, name), script, { what, signal, timeoutMs: 1000 * (measureLimitS + 90) }),
  )
  const [, bytes = 0, all] = /^(\d+)( all)?$/m.exec(stdout) ?? []
  return { leastBytes: Number(bytes), isComplete: all !== undefined }
}

const measure = shellFile(import.meta.url, './measure-keys.sh')
