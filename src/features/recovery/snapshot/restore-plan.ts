import { existsSync } from 'node:fs'

import { quoteFileName } from '../../../base/quote.ts'
import { asWarnings, type Problem } from '../../../engine/problem.ts'
import { refuse } from '../../../engine/refuse.ts'
import { snapshotToRestore } from '../../../etcd/snapshot/snapshot-status.ts'
import type { ObservedState } from '../../../observe/state.ts'
import { checkSnapshotFits, isRead } from '../restore/snapshot-fits.ts'
import { firstProblems } from '../../../preflight/first-problems.ts'
import { mayBeLost } from '../../../preflight/lost-host.ts'
import { unreachableProblems } from '../../../preflight/unreachable.ts'
import { fetchTested } from '../../backups/api.ts'
import { forgetStopped } from '../../../session/forget-ended.ts'
import type { Found, Plan } from '../../../session/operation/run.ts'
import { namedInventory } from '../../../session/options.ts'
import { checkRestore } from '../restore/checks.ts'
import { formCluster, startOver } from '../restore/form.ts'
import { checkGone, confirmGone, namedGone } from '../restore/gone.ts'
import { checkOldMembers, warnOfReplaced } from '../restore/old-cluster.ts'
import { checkSameCa, presentClusterId, updateOlderPki } from '../restore/older-pki.ts'
import {
  goneOption,
  isRaised,
  recordOf,
  refuseLiveRun,
  reportNewCluster,
  warnOfCount,
  withoutGoneNodes,
} from '../restore/plan.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { raiseFor, revisionsText } from '../restore/revision.ts'
import { checkSameMembers, situationOf, type Situation } from '../restore/situation.ts'
import { rescueWrites } from '../restore/start-over.ts'
import { testFile } from '../restore/test-file.ts'
import type { Session } from '../../../session/session.ts'
import { confirmReplacing } from './confirm-replacing.ts'
import { chooseBackup } from './newest-backup.ts'
import { checkHostsAreFree, checkNoCluster, checkSameSnapshot } from './restore-checks.ts'
import type { RestoreOptions } from './restore.ts'
import type { Given, Source } from './source.ts'
import { replaceName, restoreName } from '../operation-names.ts'

export async function planRestore(whole: Session, options: RestoreOptions, given: Given, found: Found): Promise<Plan> {
  await refuseLiveRun(whole)
  const store = await whole.state.openPki()
  const present = presentClusterId(whole.cluster, found.observed, store)
  const replaces = options.replace === true
  const now = situationOf(whole, found, store, replaces ? present : undefined)
  const { session, settled, clusterId } = now
  warnOfCount(session, now.gone)
  const lineFor = (from: string | undefined, replacing = replaces): string =>
    `etcd-deploy snapshot restore${replacing ? ' --replace' : ''} ${from === undefined ? '--latest' : quoteFileName(from)}${given.file?.snapshot.isProven === false ? ' --skip-hash-check' : ''}${goneOption(now)}${namedInventory(options)}`
  const word = given.file?.from ?? given.name
  const named = namedGone(options)
  const lines = { same: lineFor(word), replacing: lineFor(word, true) }

  // The hosts come first, because fetching and testing a backup takes long.
  const ofHosts = await checkHosts(whole, found.observed, now, { named, present, ...lines })
  const isRefused = ofHosts.some(({ warning }) => warning !== true)
  const ofFile = isRefused && given.file !== undefined ? checkSnapshotFits(whole.cluster, given.file.snapshot) : []
  refuse(session, [...ofFile, ...ofHosts])
  const source = given.file ?? (await backupOf(now, given.name, options))
  const { from, snapshot } = source
  const { file, sha256, revision = 0 } = snapshot
  const about = source.kind === 'file' ? { ...snapshot, file: from } : snapshot
  const finish = lineFor(from)
  const name = replaces ? replaceName : restoreName
  const args = { from, sha256, source: { label: from, file, sha256, revision } }
  const record = await recordOf(whole, found, now, { name, finish, args })
  return {
    record,
    check: async () => {
      if (settled === undefined || found.own === undefined) return checkRestore(session, about)
      return [...checkSameSnapshot(found.own, about), ...checkSnapshotFits(session.cluster, about)]
    },
    ask: async () => {
      await confirmGone(now, named, finish)
      if (settled !== undefined) return rescueWrites(now)
      if (clusterId !== undefined) {
        if (source.kind === 'file' || !isRead(snapshot)) await testFile(session, snapshot)
        warnOfReplaced(session, record)
        await confirmReplacing(now, source, options)
        await updateOlderPki(now)
      }
      return { raise: await raiseFor(now, revision) }
    },
    ...((clusterId !== undefined || now.gone.length > 0) && withoutGoneNodes(whole, now)),
    run: (_, running) => formCluster(session, options, running, { snapshot }),
    report: (_, { observed }, { intent }) => report(session, restorationOf(intent.operation), source, observed),
  }
}

interface Request {
  /** The hosts in `--gone`. */
  named: readonly string[]
  /** The ID of the cluster that exists now. */
  present: string | undefined
  /** The command line with `--gone` for all hosts that do not answer, and the same with `--replace`. */
  same: string
  replacing: string
}

/** Reasons not to use these hosts, whatever the snapshot is. */
async function checkHosts(whole: Session, all: ObservedState, now: Situation, request: Request): Promise<Problem[]> {
  const { session, observed, store, clusterId, settled, hasEnded } = now
  const { cluster } = session
  const { named, present, same, replacing } = request
  const isNew = settled === undefined
  const problems = await firstProblems([
    () => (isNew && clusterId === undefined ? checkHostsAreFree(cluster, observed) : []),
    () => (isNew && clusterId === undefined ? checkNoCluster(cluster, observed, present !== undefined, replacing) : []),
    () => (settled !== undefined && hasEnded ? checkSameMembers(whole, settled, startOver('FILE')) : []),
    () => (clusterId === undefined || cluster.nodes.length === 0 ? checkReached(whole, all, now, named, same) : []),
    () => (isNew && clusterId !== undefined ? checkOldMembers(cluster, observed, clusterId) : []),
    () => checkGone(whole, all, now, named),
  ])
  return problems.length === 0 && isNew && clusterId !== undefined ? checkSameCa(cluster, observed, store) : problems
}

/** Without an old cluster, a silent host more often has a wrong address than a dead member, so only `--gone` leaves it out. */
function checkReached(
  { cluster }: Session,
  all: ObservedState,
  { session, missing }: Situation,
  named: readonly string[],
  command: string,
): Problem[] {
  const hasOthers = session.cluster.nodes.length > 0
  return missing
    .filter(({ name }) => !(hasOthers && named.includes(name)))
    .flatMap((node) => {
      const way = hasOthers
        ? `if this host is dead or switched off, restore without it: ${command}`
        : 'if all hosts are lost, enter new ones in the inventory'
      return unreachableProblems(node, all, { forming: true, also: mayBeLost(cluster, node.name, all) ? [way] : [] })
    })
}

/** A resumed restore keeps its backup: newer ones may exist meanwhile, and the host that had it may be gone. */
async function backupOf(now: Situation, name: string | undefined, options: RestoreOptions): Promise<Source> {
  const { from, source } = now.settled ?? {}
  if (from !== undefined && (name ?? from) === from && source !== undefined && existsSync(source.file))
    return { from, kind: 'backup', snapshot: await snapshotToRestore(source.file, {}) }
  const backup = await chooseBackup(now.session, { name, clusterId: options.clusterId, presentId: now.clusterId })
  const snapshot = await snapshotToRestore(await fetchTested(now.session, backup), {})
  return { from: backup.name, kind: 'backup', time: backup.time, snapshot }
}

async function report(session: Session, recorded: Restoration, source: Source, observed: ObservedState): Promise<void> {
  const { cluster, emit } = session
  const { revision } = source.snapshot
  reportNewCluster(session, recorded)
  emit({
    type: 'note',
    message: `the cluster has the data of ${source.from}${revisionsText(revision, observed)}; restart all clients that watch it (kube-apiserver, controllers, schedulers)`,
  })
  if (!isRaised(revision ?? 0, observed))
    emit({
      type: 'warning',
      message: `etcd ${cluster.version} cannot raise the revision, so clients that keep watching miss changes without an error`,
    })
  refuse(session, asWarnings(await forgetStopped(session)))
}
