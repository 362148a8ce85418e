import { readFileSync, statSync } from 'node:fs'
import { basename } from 'node:path'

import { DeployError, exitCode, refusedError, usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { copiesIn, type Copies } from '#features/past/api.ts'
import { nameProblem } from '#inventory/names.ts'
import { confirmedOr } from '#session/confirm.ts'
import { cleanLine } from '#ui/text.ts'
import { digestOf, largestState } from '../files.ts'
import type { Opened } from '../format/stored.ts'
import type { Vault } from '../format/vault.ts'
import { entryText, headsOf, isSameCluster } from '../history.ts'
import { lifetimesIn, refuseOverlap, withSuccessors } from './lifetimes.ts'
import type { Takeover } from './session.ts'

interface Copy {
  path: string
  /** The cluster and the time in the name of the file. Root on a host can choose both. */
  of: string
  time: string
  /** The name of the backup beside it. */
  backup: string
}

/** Each file that does not open can cost a second of scrypt. */
const mostFailures = 20

/** Returns the newest state among the off-site copies in a directory, or among those of one etcd cluster and its successors. */
export async function newestCopy(
  { options, vault, ask, emit }: Pick<Takeover, 'options' | 'vault' | 'ask' | 'emit'>,
  folder: string,
  clusterId?: string,
): Promise<Opened> {
  const { copies, states } = statesIn(folder, options.cluster)
  const lifetimes = await lifetimesIn(copies, states[0]?.of ?? '')
  const chosen = clusterId === undefined ? undefined : withSuccessors(lifetimes, clusterId)
  const wanted = states.filter(({ backup }) => chosen?.some(({ backups }) => backups.has(backup)) !== false)
  const { opened, skipped } = await openCopies(wanted, vault)
  // Serials compare only within one cluster.
  const heads = headsOf(opened)
  const [last] = heads.toSorted((one, other) => other.at.localeCompare(one.at))
  const [newest, ...others] = heads.filter((state) => last !== undefined && isSameCluster(state, last))
  const foreign = heads.filter((state) => state !== newest && !others.includes(state))
  // Copies from before a change of the passphrase do not matter.
  const unread = skipped.filter(({ time, isFirst }) => isFirst || newest === undefined || time > newest.at)
  const answered = unread
    .slice(0, mostFailures)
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
  const own = lifetimes.find(({ backups }) => backups.has(newest.backup)) ?? lifetimes[0]
  if (chosen === undefined && own !== undefined) refuseOverlap(lifetimes, own)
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
  if (foreign.length > 0) {
    const message = `the copies are of several clusters with the name ${newest.cluster}; the last one has ${entryText(newest)}`
    const earlier = foreign.map((state) => `an earlier cluster has ${entryText(state)}`).join('\n')
    const next = ['to use the last one, add --yes', 'for another, put only its copies into a directory']
    await confirmedOr(
      ask,
      { question: `${earlier}\n${message}. Use it, and run its inventory?`, flag: '--yes' },
      refusedError({ code: 'state-foreign', message, answered: earlier, next }),
    )
    emit({ type: 'warning', code: 'state-foreign', message })
  }
  for (const other of others)
    emit({
      type: 'warning',
      message: `the copies have a fork: ${entryText(other)} is not used, so repeat its revocations`,
    })
  return newest
}

const otherPassphrase = 'has another passphrase'

type OpenedCopy = Opened & Pick<Copy, 'backup'>

/** `isFirst`: no copy with a later name has opened. */
type Skipped = Copy & { why: string; isFirst: boolean }

/**
 * Reads all copies, because one host could give the latest names to many old copies. Decrypts only the copies that no
 * decrypted state has replaced.
 */
async function openCopies(
  copies: readonly Copy[],
  vault: Vault,
): Promise<{ opened: OpenedCopy[]; skipped: Skipped[] }> {
  const opened: OpenedCopy[] = []
  const known = new Set<string>()
  const skipped = new Map<string, Skipped>()
  for (const copy of copies) {
    const stats = statSync(copy.path, { throwIfNoEntry: false })
    const sealed = stats?.isFile() === true && stats.size <= largestState ? readFileSync(copy.path) : Buffer.alloc(0)
    const id = digestOf(sealed)
    if (known.has(id) || skipped.has(id)) continue
    const state = skipped.size < mostFailures ? await vault.open(sealed) : 'untried'
    if (typeof state !== 'string' && state.cluster === copy.of) {
      opened.push({ ...state, backup: copy.backup })
      for (const each of [state, ...state.history]) known.add(each.id)
    } else {
      const why = typeof state === 'string' ? reasons[state] : `is of the cluster ${state.cluster}`
      skipped.set(id, { ...copy, why, isFirst: opened.length === 0 })
    }
  }
  return { opened, skipped: [...skipped].flatMap(([id, each]) => (known.has(id) ? [] : [each])) }
}

const reasons = { locked: otherPassphrase, damaged: 'is damaged', untried: 'was not tried, after so many failures' }

/** The backup job names them `CLUSTER-TIME-NODE.state.age`. Returns the newest first. */
function statesIn(folder: string, cluster: string | undefined): { copies: Copies; states: Copy[] } {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw usageError(`${folder} is not a directory`, 'name the directory with the off-site copies')
  const copies = copiesIn(folder)
  const states = (copies?.files ?? []).flatMap((path) => {
    const [, of, backup = '', time] =
      /^([^.].*)-((\d{4}-\d\d-\d\dT[\d-]{8}Z)-.+)\.state\.age$/.exec(basename(path)) ?? []
    if (of === undefined || time === undefined || nameProblem(of) !== undefined) return []
    return [{ path, of, backup, time: time.replace(/-(\d\d)-(\d\d)Z$/, ':$1:$2Z') }]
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
  const own = states.filter(({ of }) => of === (cluster ?? of))
  return { copies, states: own.toSorted((one, other) => other.time.localeCompare(one.time)) }
}
