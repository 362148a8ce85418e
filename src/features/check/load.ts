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

/** Checks that the cluster can take the load, asks the user, and holds the locks so that no command stops a member. */
export async function withLoad<T>(
  session: Session,
  observed: ObservedState,
  size: Size,
  work: (run: () => Promise<LoadResult>) => Promise<T>,
): Promise<T> {
  const { cluster, ask, emit } = session
  const recorded = await session.state.record.read()
  const refuseAt = (now: ObservedState): void =>
    refuse(session, [...otherOperation(recorded, now), ...loadProblems(cluster, now, size)])
  refuseWithoutLogin(cluster, observed)
  refuseAt(observed)
  const rate = `${writesPerS[size]} keys a second`
  const question = `Write ${rate} to ${cluster.name} for a minute (${bytesText(growthBytes(size))}), then compact? Clients get slower, the history of all keys is deleted, and slow watchers must read everything again.`
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  return withLocks(session, async (locked) => {
    const now = await observeHosts(locked)
    refuseAt(now)
    // Generate the load on a follower's host, because the leader has the least CPU time to spare.
    const [leader] = reachedHosts(now).find(([, on]) => isLeader(on)) ?? []
    const node = cluster.nodes.reduce((chosen, other) => (chosen.name === leader ? other : chosen))
    const what = `write ${rate} from ${node.name} for a minute, then compact`
    const result = await work(() => task(emit, { id: 'load', what }, () => runLoad(locked, node, size)))
    // load.sh compacts even if the journal has failed, and cannot warn of that.
    await saveJournal(locked)
    return result
  })
}

export function loadProblems(cluster: Cluster, observed: ObservedState, size: Size): Problem[] {
  const [alarm] = activeAlarms(observed)
  if (alarm !== undefined) return refusal(undefined, `the alarm ${alarm.kind} is active`, `see ${suggest`status`}`)
  if ((memberList(observed)?.length ?? 0) > cluster.nodes.length)
    return refusal(undefined, 'the inventory lacks members, whose quota is unknown', `see ${suggest`member list`}`)
  const growth = growthBytes(size)
  const orSmaller = size === 's' ? '' : ', or choose a smaller load'
  return cluster.nodes.flatMap(({ name }) => {
    const on = reached(observed, name)
    const status = on?.etcd?.status
    if (on === undefined || status === undefined || !isHealthy(on))
      return refusal(
        name,
        '--load needs a healthy member on every host',
        `see ${suggest`status`}, or check without --load`,
      )
    // The inventory may have a larger quota than the running member.
    const running = on.process?.environment['ETCD_QUOTA_BACKEND_BYTES']
    const quota = quotaOf(status.quotaBytes?.toString() ?? running) ?? 0
    // etcd cannot reuse free pages while a snapshot is read, so the whole file counts. The last tenth is for the real
    // clients.
    if (status.dbSizeBytes + growth > 0.9 * quota)
      return refusal(
        name,
        `load ${size} adds up to ${bytesText(growth)} to a database of ${bytesText(status.dbSizeBytes)}, too much for the quota of ${bytesText(quota)}`,
        `raise quota-backend-bytes${orSmaller}, or shrink the database: ${suggest`space --reclaim`}`,
      )
    // The log takes the same writes.
    const needed = 2 * growth + 128 * 2 ** 20
    return [...on.space]
      .filter(([path, { freeKiB }]) => path !== cluster.paths.bin && freeKiB * 1024 < needed)
      .flatMap(([path]) =>
        refusal(name, `load ${size} needs ${bytesText(needed)} of free space for ${path}`, `free space${orSmaller}`),
      )
  })
}

function refusal(host: string | undefined, message: string, next: string): Problem[] {
  return [{ error: refusedError({ host, message, next }) }]
}

const writesPerS = { s: 150, m: 1000, l: 8000, xl: 15_000 } as const

/** A key and its value have 1.3 kB. But only two of them share a page of 4 KiB, and their deletion is stored too. */
function growthBytes(size: Size): number {
  return writesPerS[size] * 60 * 3000
}

async function runLoad({ cluster, connections, signal, fence }: Session, node: Node, size: Size): Promise<LoadResult> {
  const what = `etcdctl check perf --load=${size}`
  const script = { text, args: [...memberAccess(cluster, node), size, prefix] }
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
    next: [`see ${suggest`status`}`, `delete its keys, on one host: ${sudoEtcdctl(cluster)} del --prefix ${prefix}`],
  })
}

/** etcdctl has the same exit code for a slow cluster and for an error, and no other format. */
export function loadResult(size: Size, output: string): LoadResult | undefined {
  const verdict = /^(PASS|FAIL)$/m.exec(output)?.[0]
  const lines = output.match(/(PASS: |FAIL: |Slowest request |Stddev too ).*/g) ?? []
  return verdict === undefined ? undefined : { size, passed: verdict === 'PASS', lines }
}

const prefix = '/etcd-deploy-check/'
const text = shellFile(import.meta.url, './load.sh')
