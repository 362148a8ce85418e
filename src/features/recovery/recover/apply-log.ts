import { randomInt } from 'node:crypto'
import { gunzipSync } from 'node:zlib'

import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { task } from '#engine/task.ts'
import { BrokenLog, closingRecords, endOfLog, readLogFile, type LogEnd, type LogFile } from '#etcd/log-end.ts'
import { readLogIds, type LogIds } from '#etcd/log-ids.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { storedRevision } from '#etcd/snapshot/locks.ts'
import { storedMembers } from '#etcd/snapshot/stored-members.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { appliedCopyOf, findFile, readPages, type HostFile } from '#observe/data/host-file.ts'
import type { Session } from '#session/session.ts'
import { isLogOverruled, type SourceLog } from './choose.ts'

/** The database with all that a member has on its disk. If that is not certain, `doubt` says why. */
export interface CompleteDatabase {
  host: NodeName
  path: string
  log?: SourceLog
  doubt?: string
}

/**
 * A stopped member's database may lack acknowledged writes that are in its write-ahead log: etcd writes the database in
 * batches, and a follower learns only later that an entry is committed. If the log goes on after the database's
 * consistent index, this applies all of it to a copy, and returns that. The member's own files stay as they are, as its
 * last entries may not be committed, and its cluster could still return.
 *
 * `database` is `snap/db` in `member`, or in a renamed directory. The caller holds the lock of the host.
 */
export async function withLogApplied(
  session: Session,
  database: Pick<HostFile, 'host' | 'path'>,
): Promise<CompleteDatabase> {
  const { host, path } = database
  try {
    const [{ file, stored }, log] = await Promise.all([readMembers(session, database), readLog(session, database)])
    const { last, lastChange, state } = log.end
    const position = { clusterId: log.ids.clusterId, ...last }
    const consistentIndex = Number(stored.index)
    // The log of a member ends with its removal.
    if (consistentIndex >= lastChange || stored.removed.includes(log.ids.memberId))
      return { host, path, log: { ...position, unconfirmed: 0 } }
    const unconfirmed = Math.max(0, lastChange - Math.max(state.commit, consistentIndex))
    const revisionBefore = await readPages(session, file, storedRevision)
    return { host, path: await applyToCopy(session, file, log), log: { ...position, unconfirmed, revisionBefore } }
  } catch (error) {
    // A failed connection is no doubt about the data, and the next run may succeed.
    if (!(error instanceof BrokenLog || error instanceof BrokenDatabase)) throw error
    return { host, path, doubt: `its log may have later writes, but cannot be applied (${error.message})` }
  }
}

/** Deletes the copies with writes that a later leader has discarded, so that no users or locks are read from them. */
export async function removeOverruled(
  { connections, fence, signal }: Session,
  all: readonly CompleteDatabase[],
  except?: NodeName,
): Promise<void> {
  const what = 'delete the copy of the database'
  for (const { host, path } of all.filter((each) => each.host !== except && isLogOverruled(each.log, all))) {
    const script = { text: 'rm -f -- "$1"', args: [appliedCopyOf(path)] }
    const result = await runScript(hostOf(connections, host), script, { what, signal, fence, timeoutMs: 60_000 })
    if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
  }
}

async function readMembers(session: Session, database: Pick<HostFile, 'host' | 'path'>) {
  const file = await findFile(session, database)
  if (file === undefined) throw new BrokenDatabase(`there is no file ${database.path}`)
  return { file, stored: await readPages(session, file, storedMembers) }
}

interface Log {
  folder: string
  /** The name of the newest file. */
  name: string
  /** The number of files. */
  count: number
  ids: LogIds
  end: LogEnd
}

async function readLog(session: Session, { host, path }: Pick<HostFile, 'host' | 'path'>): Promise<Log> {
  const { data, wal } = clusterOn(session.cluster, host).paths
  // A log on its own disk is renamed together with the data, and gets the same name.
  const member = path.slice(data.length, -'/snap/db'.length)
  const folder = wal === undefined ? `${data}${member}/wal` : `${wal}${member}`
  const { name, count, ids, file } = await readFile(session, host, folder, 1)
  if (ids === undefined) throw new BrokenLog(`${name} has no IDs`)
  const earlier: LogFile[] = []
  while ((earlier.at(-1) ?? file).lastEntry === undefined && earlier.length + 1 < count)
    earlier.push((await readFile(session, host, folder, earlier.length + 2)).file)
  return { folder, name, count, ids, end: endOfLog(file, earlier) }
}

/** Reads the `nth` file from the end. Most of a file may be empty, so its beginning is tried first. */
async function readFile(
  { connections, signal }: Session,
  host: NodeName,
  folder: string,
  nth: number,
): Promise<Pick<Log, 'name' | 'count'> & { ids: LogIds | undefined; file: LogFile }> {
  for (const length of [2 ** 20, maxFileBytes]) {
    const chunks: Buffer[] = []
    let remainingBytes = 2 * length
    // The log has keys and values, so it bypasses the output of sudo, which may be recorded.
    const stdoutTo = (chunk: Uint8Array): void => {
      if ((remainingBytes -= chunk.length) < 0) throw new BrokenLog('its host has sent too many bytes')
      chunks.push(Buffer.from(chunk))
    }
    const script = { text: readLogScript, args: [folder, String(nth), String(length)] }
    const options = { what: `read the log in ${folder}`, signal, timeoutMs: 60_000, stdoutTo }
    const { code, stderr } = await runScript(hostOf(connections, host), script, options)
    const output = Buffer.concat(chunks)
    const [line, count, size, name] = fileLine.exec(output.toString('latin1', 0, 100)) ?? []
    if (code !== 0 || line === undefined || name === undefined)
      throw new BrokenLog(stderr.trim().slice(0, 200) || `${folder} cannot be read`)
    const bytes = unpack(output.subarray(line.length), length)
    const file = readLogFile(bytes, Number(size))
    if (file !== undefined) return { name, count: Number(count), ids: readLogIds(bytes), file }
  }
  throw new BrokenLog(`the end of the log in ${folder} cannot be read`)
}

function unpack(packed: Buffer, maxOutputLength: number): Buffer {
  try {
    return gunzipSync(packed, { maxOutputLength })
  } catch (cause) {
    throw new BrokenLog('its host has sent other bytes than it was asked for', { cause })
  }
}

/** Returns the path of the copy. */
function applyToCopy(session: Session, { host, path, sizeBytes }: HostFile, log: Log): Promise<string> {
  const { cluster, connections, fence, signal, emit } = session
  const what = `apply the log of ${host} to a copy`
  const copy = appliedCopyOf(path)
  const markerId = randomInt(2 ** 47, 2 ** 48)
  const records = closingRecords(log.end, BigInt(`0x${log.ids.memberId}`), markerId)
  const patienceMs = 120_000 + timeForSize(sizeBytes + log.count * usualFileBytes)
  const work = `${clusterOn(cluster, host).paths.data}/member.restoring`
  const paths = [layoutOf(cluster).etcd, path.slice(0, -'/db'.length), log.folder, work, copy]
  const end = [log.name, String(log.end.usedBytes), records.toString('base64')]
  const script = { text: applyLogScript, args: [...paths, ...end, String(Math.ceil(patienceMs / 1000))] }
  return task(emit, { id: `log-${host}`, what, host }, async (onProgress) => {
    const options = { what, signal, fence, timeoutMs: 2 * patienceMs, onProgress }
    const { code, stderr } = await runScript(hostOf(connections, host), script, options)
    const members = code === 0 ? (await readMembers(session, { host, path: copy })).stored.members : []
    if (!members.some(({ id }) => id === markerId.toString(16))) throw new BrokenLog(stderr.trim().slice(-500))
    return copy
  })
}

const fileLine = /^(\d{1,6}) (\d{1,15}) ([0-9a-f]{16}-[0-9a-f]{16}\.wal)\n/
/** etcd begins a new file after the batch of entries that exceeds this. */
const usualFileBytes = 64_000_000
const maxFileBytes = 2 ** 30
const readLogScript = shellFile(import.meta.url, './read-log.sh')
const applyLogScript = shellFile(import.meta.url, './apply-log.sh')
