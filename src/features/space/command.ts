import { exitCode, type ExitCode } from '#base/errors.ts'
import { wireCredentials } from '#desired/peer-port.ts'
import { refuse } from '#engine/refuse.ts'
import { readListing } from '#features/past/api.ts'
import { observeMembers } from '#found/observe-members.ts'
import { observeCompactor } from '#observe/data/compactor.ts'
import { observeWires } from '#observe/network/tls-endpoints.ts'
import { reachedHosts } from '#observe/state.ts'
import { refuseWithoutLogin } from '#preflight/etcd-auth.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { jsonText } from '#ui/json.ts'
import { leftOutProblems } from './checks.ts'
import { databasesOf, defragPays, isOutOfSpace, type MemberDatabase } from './databases.ts'
import { dayWhenFull, growthPerDay } from './growth.ts'
import { spaceReportText, type SpaceJson } from './report.ts'

export interface SpaceOptions extends ChangeOptions {
  keys?: true
  reclaim?: true
}

/** Shows how full the databases are, and when they will reach the quota. */
export async function space(options: SpaceOptions): Promise<ExitCode> {
  if (options.reclaim === true) return (await import('./reclaim.ts')).reclaim(options)
  return withSession({ command: 'space', stdout: 'answer' }, options, async (session) => {
    const report = await readSpace(session, options)
    const style = {
      colors: await loadColorsFor('stdout'),
      ...(process.stdout.isTTY && { maxWidth: process.stdout.columns }),
    }
    session.answer(
      `${options.json === true ? jsonText(report) : fit(spaceReportText(report, style), columnsOf(process.stdout))}\n`,
    )
    return report.outOfSpace || report.silent.length > 0 ? exitCode.failed : exitCode.done
  })
}

async function readSpace(session: Session, { keys }: SpaceOptions): Promise<SpaceJson> {
  const { cluster, observed } = await observeMembers(session)
  // Refuse a missing login only if no size is known, because older releases of etcd report their sizes without one.
  if (databasesOf(observed).length === 0) refuseWithoutLogin(cluster, observed)
  const [databases, compactedBy, listing] = await Promise.all([
    withPartInUse(session, databasesOf(observed)),
    observeCompactor({ ...session, cluster }, observed),
    cluster.backup && readListing(session),
  ])
  refuse(session, leftOutProblems(cluster, databases))
  const ids = reachedHosts(observed).map(([, { etcd, formed }]) => etcd?.clusterId ?? formed?.clusterId)
  const backups = (listing?.backups ?? []).filter(({ clusterId }) => ids.includes(clusterId))
  // The sizes of this cluster's backups show how fast the data grows.
  const growth = growthPerDay(backups, Date.now())
  const unread = listing?.unread.map(({ host }) => host) ?? []
  const names = cluster.nodes.map(({ name }) => name)
  return {
    v: 1,
    type: 'space',
    members: names
      .flatMap((name) => databases.filter((each) => each.name === name))
      .map((database) => ({
        name: database.name,
        sizeBytes: database.sizeBytes,
        inUseBytes: database.inUseBytes ?? null,
        quotaBytes: database.quotaBytes === Infinity ? null : database.quotaBytes,
        growthBytesPerDay: growth,
        fullOn: dayWhenFull(database, growth, Date.now()),
        fragmented: defragPays(database),
      })),
    // The members that have not reported a size.
    silent: names.filter((name) => databases.every((each) => each.name !== name)),
    outOfSpace: isOutOfSpace(observed),
    compactedBy,
    ...(unread.length > 0 && { backupsUnread: unread }),
    keys: keys === true ? await (await import('./keys.ts')).largestPrefixes(session, backups[0], databases) : null,
  }
}

/** etcd 3.3 reports the part in use only in its metrics. */
async function withPartInUse(session: Session, databases: MemberDatabase[]): Promise<MemberDatabase[]> {
  if (databases.every(({ inUseBytes }) => inUseBytes !== undefined)) return databases
  const pki = await session.state.openPki().catch(() => undefined)
  // Connects to the members' ports, which also reads their metrics.
  const wires = await observeWires(session, wireCredentials(session.cluster, pki))
  return databases.map((database) => {
    const answer = wires.get(database.name)?.metrics
    return answer?.kind === 'read' ? { ...database, inUseBytes: answer.metrics.dbSizeInUseBytes } : database
  })
}
