import { readFileSync, statSync } from 'node:fs'
import { basename } from 'node:path'

import { DeployError, exitCode, refusedError, usageError } from '../../../base/errors.ts'
import { confirmedOr } from '../../../session/confirm.ts'
import { copiesIn } from '../../backups/api.ts'
import { digestOf } from '../files.ts'
import type { Opened } from '../format/stored.ts'
import { entryText, headsOf, includes } from '../history.ts'
import { largestState } from '../hosts/shelves.ts'
import type { Takeover } from './session.ts'

/** Hosts copy their state at about the same time, so the newest one is among the last copies. */
const copiesToOpen = 20

/** Returns the newest state among the off-site copies in a directory. */
export async function newestCopy(
  { options, vault, ask, emit }: Pick<Takeover, 'options' | 'vault' | 'ask' | 'emit'>,
  folder: string,
): Promise<Opened> {
  const opened: Opened[] = []
  const skipped = new Map<string, { path: string; why: string }>()
  for (const path of statesIn(folder, options.cluster).slice(0, copiesToOpen)) {
    const sealed = statSync(path).size > largestState ? Buffer.alloc(0) : readFileSync(path)
    const id = digestOf(sealed)
    if (skipped.has(id) || opened.some((state) => includes(state, id))) continue
    const state = await vault.open(sealed)
    if (typeof state !== 'string') opened.push(state)
    // Copies from before a change of the passphrase do not matter.
    else if (opened.length === 0) skipped.set(id, { path, why: state === 'locked' ? otherPassphrase : 'is damaged' })
  }
  const [newest, ...others] = headsOf(opened)
  const unread = [...skipped].flatMap(([id, each]) => (newest !== undefined && includes(newest, id) ? [] : [each]))
  const answered = unread.map(({ path, why }) => `${basename(path)} ${why}`).join('\n')
  if (newest === undefined)
    throw new DeployError({
      code: unread.some(({ why }) => why === otherPassphrase) ? 'passphrase-wrong' : 'state-missing',
      message: `no state in ${folder} opens with this passphrase`,
      answered,
      next: 'use the passphrase that the cluster had when the copies were made',
      exitCode: exitCode.usage,
    })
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
  for (const other of others)
    emit({
      type: 'warning',
      message: `the copies have a fork: ${entryText(other)} is not used, so repeat its revocations`,
    })
  return newest
}

const otherPassphrase = 'has another passphrase'

/** The backup job names them `CLUSTER-TIME-NODE.state.age`. Returns the newest first. */
function statesIn(folder: string, cluster: string | undefined): string[] {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw usageError(`${folder} is not a directory`, 'name the directory with the off-site copies')
  const copies = (copiesIn(folder)?.files ?? []).flatMap((path) => {
    const [, of, time] = /^([^.].*)-(\d{4}-\d\d-\d\dT[\d-]{8}Z)-.+\.state\.age$/.exec(basename(path)) ?? []
    return of === undefined || time === undefined ? [] : [{ path, of, time }]
  })
  if (copies.length === 0)
    throw new DeployError({
      code: 'state-missing',
      message: `${folder} has no backup with a file CLUSTER-TIME-NODE.state.age beside it`,
      next: [
        'if backup.copyWith has encrypted or renamed the copies, restore them to their names first',
        'without a state, restore with a new CA: etcd-deploy snapshot restore FILE',
      ],
      exitCode: exitCode.usage,
    })
  const clusters = [...new Set(copies.map(({ of }) => of))]
  if (cluster === undefined ? clusters.length > 1 : !clusters.includes(cluster))
    throw usageError(`${folder} has the states of: ${clusters.join(', ')}`, 'choose one with --cluster NAME')
  return copies
    .filter(({ of }) => of === (cluster ?? of))
    .toSorted((one, other) => other.time.localeCompare(one.time))
    .map(({ path }) => path)
}
