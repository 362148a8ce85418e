import { readFileSync, statSync } from 'node:fs'
import { basename } from 'node:path'

import { DeployError, exitCode, refusedError, usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { copiesIn, type Copies } from '#features/past/api.ts'
import { nameProblem } from '#inventory/names.ts'
import { confirmedOr } from '#session/confirm.ts'
import { cleanLine } from '#ui/text.ts'
import { digestOf, largestState } from '../files.ts'
import type { OpenedState } from '../format/stored.ts'
import type { Vault } from '../format/vault.ts'
import { entryText, headsOf, isOfSameCluster } from '../history.ts'
import { readLifetimes, refuseOverlap, withSuccessors } from './lifetimes.ts'
import type { Takeover } from './session.ts'

/**
 * An off-site copy of the shared state, which is the encrypted archive of `pki/` and the inventory. One lies beside
 * each backup. Like a Git commit, each state lists its ancestors, so states can replace each other or fork.
 */
interface Copy {
  path: string
  /** The name of the cluster, from the file's name. Like `time`, it is not trusted, as root on a host can choose it. */
  of: string
  time: string
  /** The name of the backup beside it. */
  backup: string
}

/** Stop trying after this many files have failed to open, as each can cost a second of scrypt. */
const maxFailures = 20

/**
 * Decrypts the off-site copies in a directory, and returns the newest state. With `clusterId`, only the copies of that
 * etcd cluster and of those restored from it count. Asks the user if a newer copy may exist but does not open, or if
 * the copies are of unrelated clusters.
 */
export async function newestCopy(
  { options, vault, ask, emit }: Pick<Takeover, 'options' | 'vault' | 'ask' | 'emit'>,
  folder: string,
  clusterId?: string,
): Promise<OpenedState> {
  const { copies: folderContents, states: stateFiles } = statesIn(folder, options.cluster)
  // Each restore creates an etcd cluster with a new ID. A lifetime is the period in which one of them has served.
  const lifetimes = await readLifetimes(folderContents, stateFiles[0]?.of ?? '')
  const chosenLifetimes = clusterId === undefined ? undefined : withSuccessors(lifetimes, clusterId)
  const candidates = stateFiles.filter(
    ({ backup }) => chosenLifetimes?.some(({ backups }) => backups.has(backup)) !== false,
  )
  const { opened, skipped } = await openCopies(candidates, vault)
  const heads = headsOf(opened)
  // `heads` are the states that no other one has replaced, in the order of their serial numbers. That order means
  // nothing between unrelated clusters, so choose the cluster by time. Further heads of that cluster are a fork.
  const [latestByTime] = heads.toSorted((one, other) => other.at.localeCompare(one.at))
  const [newest, ...otherBranches] = heads.filter(
    (state) => latestByTime !== undefined && isOfSameCluster(state, latestByTime),
  )
  const ofOtherClusters = heads.filter((state) => state !== newest && !otherBranches.includes(state))
  // Report only unreadable copies that may be newer. Older ones may simply predate a change of the passphrase.
  const unread = skipped.filter(({ time, isFirst }) => isFirst || newest === undefined || time > newest.at)
  const answered = unread
    .slice(0, maxFailures)
    .map(({ path, why }) => `${cleanLine(basename(path))} ${why}`)
    .join('\n')
  if (newest === undefined)
    throw new DeployError({
      code: unread.some(({ why }) => why === otherPassphrase) ? 'passphrase-wrong' : 'state-missing',
      message: `no state in ${folder} opens with this passphrase`,
      answered,
      next: 'use the passphrase that the cluster had when the copies were made',
      exitCode: exitCode.usage,
    })
  const lifetimeOfNewest = lifetimes.find(({ backups }) => backups.has(newest.backup)) ?? lifetimes[0]
  // Without `--cluster-id`, refuse if two etcd clusters have served at the same time, as the user must then choose.
  if (chosenLifetimes === undefined && lifetimeOfNewest !== undefined) refuseOverlap(lifetimes, lifetimeOfNewest)
  if (unread.length > 0) {
    const message = `the newest copies do not open; the next one is ${entryText(newest)}`
    const refusal = refusedError({
      message,
      answered,
      next: 'to use that one, although it may lack revocations, add --yes',
    })
    await confirmedOr(ask, { question: `${answered}\nUse ${entryText(newest)} instead?`, flag: '--yes' }, refusal)
    emit({ type: 'warning', message })
  }
  if (ofOtherClusters.length > 0) {
    const message = `the copies are of several clusters with the name ${newest.cluster}; the last one has ${entryText(newest)}`
    const earlier = ofOtherClusters.map((state) => `an earlier cluster has ${entryText(state)}`).join('\n')
    const next = ['to use the last one, add --yes', 'for another, put only its copies into a directory']
    await confirmedOr(
      ask,
      { question: `${earlier}\n${message}. Use it, and run its inventory?`, flag: '--yes' },
      refusedError({ code: 'state-foreign', message, answered: earlier, next }),
    )
    emit({ type: 'warning', code: 'state-foreign', message })
  }
  for (const other of otherBranches)
    emit({
      type: 'warning',
      message: `the copies have a fork: ${entryText(other)} is not used, so repeat its revocations`,
    })
  return newest
}

const otherPassphrase = 'has another passphrase'

type OpenedCopy = OpenedState & Pick<Copy, 'backup'>

/** A copy that did not open. `isFirst` says that none with a later time in its name has opened. */
type Skipped = Copy & { why: string; isFirst: boolean }

/**
 * Decrypts the copies, except those that a decrypted state has replaced. It does not stop at the first that opens,
 * because a compromised host could have given the latest times to old copies.
 */
async function openCopies(
  copies: readonly Copy[],
  vault: Vault,
): Promise<{ opened: OpenedCopy[]; skipped: Skipped[] }> {
  const opened: OpenedCopy[] = []
  const coveredIds = new Set<string>()
  const skipped = new Map<string, Skipped>()
  for (const copy of copies) {
    const stats = statSync(copy.path, { throwIfNoEntry: false })
    const sealed = stats?.isFile() === true && stats.size <= largestState ? readFileSync(copy.path) : Buffer.alloc(0)
    const id = digestOf(sealed)
    if (coveredIds.has(id) || skipped.has(id)) continue
    const state = skipped.size < maxFailures ? await vault.open(sealed) : 'untried'
    if (typeof state !== 'string' && state.cluster === copy.of) {
      opened.push({ ...state, backup: copy.backup })
      for (const each of [state, ...state.history]) coveredIds.add(each.id)
    } else {
      const why = typeof state === 'string' ? reasons[state] : `is of the cluster ${state.cluster}`
      skipped.set(id, { ...copy, why, isFirst: opened.length === 0 })
    }
  }
  return { opened, skipped: [...skipped].flatMap(([id, each]) => (coveredIds.has(id) ? [] : [each])) }
}

const reasons = { locked: otherPassphrase, damaged: 'is damaged', untried: 'was not tried, after so many failures' }

/**
 * Lists the backups in the directory (`copies`), and the state files of one cluster among them, the newest first. The
 * backup job names those `CLUSTER-TIME-NODE.state.age`.
 */
function statesIn(folder: string, cluster: string | undefined): { copies: Copies; states: Copy[] } {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw usageError(`${folder} is not a directory`, 'name the directory with the off-site copies')
  const copies = copiesIn(folder)
  const states = (copies?.files ?? []).flatMap((path) => {
    const [, clusterName, backup = '', time] =
      /^([^.].*)-((\d{4}-\d\d-\d\dT[\d-]{8}Z)-.+)\.state\.age$/.exec(basename(path)) ?? []
    if (clusterName === undefined || time === undefined || nameProblem(clusterName) !== undefined) return []
    return [{ path, of: clusterName, backup, time: time.replace(/-(\d\d)-(\d\d)Z$/, ':$1:$2Z') }]
  })
  if (copies === undefined || states.length === 0)
    throw new DeployError({
      code: 'state-missing',
      message: `${folder} has no backup with a file CLUSTER-TIME-NODE.state.age beside it`,
      next: [
        'if backup.copyWith has encrypted or renamed the copies, restore them to their names first',
        `without a state, restore with a new CA: ${suggest`snapshot restore FILE`}`,
      ],
      exitCode: exitCode.usage,
    })
  const clusters = [...new Set(states.map(({ of }) => of))]
  if (cluster === undefined ? clusters.length > 1 : !clusters.includes(cluster))
    throw usageError(
      `${folder} has the states of: ${clusters.slice(0, 20).join(', ')}`,
      'choose one with --cluster NAME',
    )
  const ofThisCluster = states.filter(({ of }) => of === (cluster ?? of))
  return { copies, states: ofThisCluster.toSorted((one, other) => other.time.localeCompare(one.time)) }
}
