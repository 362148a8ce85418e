import { DeployError, refusedError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { sudoEtcdctl } from '#deployed/service/sudo-etcdctl.ts'
import { hostOf } from '#engine/observe.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import { quotaOf } from '#etcd/quota.ts'
import { saveJournal } from '#features/journal/api.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isHealthy, isLeader, memberList } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { refuseWithoutLogin } from '#preflight/etcd-auth.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import { otherOperation } from '#session/stages/hosts-provider.ts'
import { withLocks } from '#session/with-locks.ts'
import { clean } from '#ui/text.ts'
import { bytesText } from '#ui/units.ts'
import type { LoadResult } from './model.ts'

type Size = LoadResult['size']

/**
 * Prepares `check --load`, and passes `work` a function that runs `etcdctl check perf`. Checks that the cluster can
 * take the load, asks the user, and holds the locks so that no command stops a member.
 */
export async function withLoad<T>(
  session: Session,
  observed: ObservedState,
  size: Size,
  work: (run: () => Promise<LoadResult>) => Promise<T>,
): Promise<T> {
  const { cluster, ask, emit } = session
  // Names an unfinished operation, such as `member replace`, if there is one.
  const operationRecord = await session.state.record.read()
  const refuseIfUnfit = (current: ObservedState): void =>
    refuse(session, [...otherOperation(operationRecord, current), ...loadProblems(cluster, current, size)])
  refuseWithoutLogin(cluster, observed)
  refuseIfUnfit(observed)
  const rate = `${writesPerS[size]} keys a second`
  const question = `Write ${rate} to ${cluster.name} for a minute (${bytesText(growthBytes(size))}), then compact? Clients get slower, the history of all keys is deleted, and slow watchers must read everything again.`
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  return withLocks(session, async (locked) => {
    const current = await observeHosts(locked)
    refuseIfUnfit(current)
    // Generate the load on a follower's host, because the leader has the least CPU time to spare.
    const [leader] = reachedHosts(current).find(([, hostState]) => isLeader(hostState)) ?? []
    const node = cluster.nodes.reduce((chosen, other) => (chosen.name === leader ? other : chosen))
    const what = `write ${rate} from ${node.name} for a minute, then compact`
    const result = await work(() => task(emit, { id: 'load', what }, () => runLoad(locked, node, size)))
    // The journal, which records the changes between backups, needs the history that the load's script compacts. The
    // script tries to save the journal first, but ignores a failure. Saving again here warns the user of one.
    await saveJournal(locked)
    return result
  })
}

/**
 * Returns the reasons to refuse the load: an alarm, an unknown or unhealthy member, or too little quota or disk space.
 */
export function loadProblems(cluster: Cluster, observed: ObservedState, size: Size): Problem[] {
  const [alarm] = activeAlarms(observed)
  if (alarm !== undefined) return refusal(undefined, `the alarm ${alarm.kind} is active`, `see ${suggest`status`}`)
  if ((memberList(observed)?.length ?? 0) > cluster.nodes.length)
    return refusal(undefined, 'the inventory lacks members, whose quota is unknown', `see ${suggest`member list`}`)
  const growth = growthBytes(size)
  const orSmaller = size === 's' ? '' : ', or choose a smaller load'
  return cluster.nodes.flatMap(({ name }) => {
    const hostState = reached(observed, name)
    const status = hostState?.etcd?.status
    if (hostState === undefined || status === undefined || !isHealthy(hostState))
      return refusal(
        name,
        '--load needs a healthy member on every host',
        `see ${suggest`status`}, or check without --load`,
      )
    // Use the running member's quota, because the inventory may have a larger one.
    const configuredQuota = hostState.process?.environment['ETCD_QUOTA_BACKEND_BYTES']
    const quota = quotaOf(status.quotaBytes?.toString() ?? configuredQuota) ?? 0
    // Count the free pages of the file as used, because etcd cannot reuse them while a snapshot is read. Leave a tenth
    // of the quota for the real clients.
    if (status.dbSizeBytes + growth > 0.9 * quota)
      return refusal(
        name,
        `load ${size} adds up to ${bytesText(growth)} to a database of ${bytesText(status.dbSizeBytes)}, too much for the quota of ${bytesText(quota)}`,
        `raise quota-backend-bytes${orSmaller}, or shrink the database: ${suggest`space --reclaim`}`,
      )
    // The WAL takes the same writes as the database, and etcd preallocates two of its files.
    const needed = 2 * growth + 128 * 2 ** 20
    // `space` has the free space of each of etcd's directories. The load writes nothing to that of the binaries.
    return [...hostState.space]
      .filter(([path, { freeKiB }]) => path !== cluster.paths.bin && freeKiB * 1024 < needed)
      .flatMap(([path]) =>
        refusal(name, `load ${size} needs ${bytesText(needed)} of free space for ${path}`, `free space${orSmaller}`),
      )
  })
}

function refusal(host: string | undefined, message: string, next: string): Problem[] {
  return [{ error: refusedError({ host, message, next }) }]
}

/** The rates of `etcdctl check perf --load`. */
const writesPerS = { s: 150, m: 1000, l: 8000, xl: 15_000 } as const

/**
 * How much a minute of load adds to the database. A key and its value have 1.3 kB, but count 3 kB: only two fit into a
 * page of 4 KiB, and their deletion is stored too.
 */
function growthBytes(size: Size): number {
  return writesPerS[size] * 60 * 3000
}

async function runLoad({ cluster, connections, signal, fence }: Session, node: Node, size: Size): Promise<LoadResult> {
  const what = `etcdctl check perf --load=${size}`
  const script = { text: loadScript, args: [...memberAccess(cluster, node), size, keyPrefix] }
  const { code, stdout, stderr } = await runScript(hostOf(connections, node.name), script, {
    what,
    signal,
    fence,
    timeoutMs: 720_000,
  })
  const output = clean(stdout)
  const result = loadResult(size, output)
  if (code === 0 && result !== undefined) return result
  throw new DeployError({
    host: node.name,
    message: 'the performance check did not finish',
    tried: `${what}, delete its keys, compact`,
    answered: stderr === '' ? output : stderr,
    next: [`see ${suggest`status`}`, `delete its keys, on one host: ${sudoEtcdctl(cluster)} del --prefix ${keyPrefix}`],
  })
}

/** Parses etcdctl's text. Its exit code is the same for a slow cluster and for an error, and it has no JSON output. */
export function loadResult(size: Size, output: string): LoadResult | undefined {
  const verdict = /^(PASS|FAIL)$/m.exec(output)?.[0]
  const lines = output.match(/(PASS: |FAIL: |Slowest request |Stddev too ).*/g) ?? []
  return verdict === undefined ? undefined : { size, passed: verdict === 'PASS', lines }
}

const keyPrefix = '/etcd-deploy-check/'
const loadScript = shellFile(import.meta.url, './load.sh')
