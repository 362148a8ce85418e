import { rmSync } from 'node:fs'
import { basename, join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { refusedError, type DeployError } from '#base/errors.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import { suggest } from '#base/suggest.ts'
import { unifiedDiff } from '#desired/unified-diff.ts'
import type { Emit } from '#engine/events.ts'
import { differingPaths } from '#inventory/differing-paths.ts'
import { pathText } from '#inventory/mistakes/describe.ts'
import { confirmedOr } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import { stateTimeText } from '../history.ts'
import { signerIn, sortedText, sourceIn } from '../inventory.ts'
import type { LocalCopy } from '../local/copy.ts'
import type { Outdated } from './compare.ts'
import { caFileName, hasNewSigner } from './signer.ts'
import { sharedValues } from './values.ts'
import type { SyncStatus } from './working-cluster.ts'

/**
 * Several administrators can each have their own inventory file. A file is outdated if it lacks changes of the applied
 * inventory, which is the one that any of them has last applied to the cluster. This text says who has applied that,
 * when, and which keys differ.
 */
export function appliedText({ applied: { by, at }, localInventory, values, difference }: Outdated): string {
  const keys = differingPaths(sharedValues(localInventory), values).map((path) => pathText(path))
  const shown = [...keys.slice(0, 4), ...(keys.length > 4 ? ['…'] : [])].join(', ')
  return `${by} has applied a ${difference === 'unknown' ? 'different' : 'newer'} inventory at ${stateTimeText(at)} (${shown})`
}

/**
 * Returns advice on updating an outdated inventory file. If the update names a new program for signing certificates
 * (`tls.signer.signWith`), the advice shows it, because `--update-inventory` accepts that program without a question.
 */
export function updateAdvice(outdated: Outdated, file: string): string[] {
  if (!outdated.canUpdate) return [`to see their changes, and get their files: ${suggest`state fetch`}`]
  const program = hasNewSigner(outdated) ? signerIn(outdated.applied.value)?.signWith : undefined
  const commandLine = program?.map((word) => quoteIfNeeded(word)).join(' ')
  return [
    `get it from your repository, or update ${basename(file)}: ${suggest`state fetch ${!process.stdin.isTTY && '--update-inventory'}`}`,
    ...(commandLine === undefined ? [] : [`tls.signer.signWith then lets this controller run: ${commandLine}`]),
  ]
}

/** Warns if the local file is outdated, and says whether the command uses that file (`own`) or the applied values. */
export function warnIfOutdated(emit: Emit, { outdated, conduct, written }: SyncStatus): void {
  if (outdated === undefined) return
  const message = `${appliedText(outdated)}; this command uses ${conduct === 'own' ? 'your file' : 'its values'}`
  const next = updateAdvice(outdated, written.file)
  // The file equals an inventory that was applied before, so it may be a deliberate revert and not just old.
  if (outdated.difference === 'earlier' && conduct !== 'own')
    next.push('if your file is a revert that this command must use, update it and then check it out again')
  emit({ type: 'warning', code: 'inventory-outdated', message, next })
}

/** The refusal of a command that needs an up-to-date inventory file. */
export function updateFirstError(outdated: Outdated, file: string): DeployError {
  const message = `${appliedText(outdated)}, and this command needs it`
  return refusedError({ code: 'inventory-outdated', message, next: updateAdvice(outdated, file) })
}

/** Prints the difference, writes the applied files to a directory, and returns the advice to copy them from there. */
export function reportDifference(
  { emit, cluster }: Pick<Session, 'emit' | 'cluster'>,
  local: LocalCopy,
  outdated: Outdated,
): string {
  const { sources, main, signerCa } = outdated.applied
  const message = `${appliedText(outdated)}; the lines with - are theirs, and those with + are yours`
  emit({ type: 'note', message, diff: differenceOf(outdated) })
  const folder = join(local.folder, 'applied')
  rmSync(folder, { recursive: true, force: true })
  const files = Object.entries(sources).map(([name, text]): [string, Buffer] => [name, Buffer.from(text, 'base64')])
  if (signerCa !== undefined) files.push([caFileName(signerCa), Buffer.from(signerCa)])
  writeFiles(
    files.map(([name, content]) => ({ path: join(folder, name), content })),
    local.folder,
  )
  return `to keep their changes, get them from your repository, or copy them from ${join(folder, main)} to ${cluster.file}`
}

/** Asks before the local file replaces the applied inventory, which would undo another administrator's changes. */
export async function confirmUndoing(
  session: Pick<Session, 'emit' | 'cluster' | 'ask'>,
  local: LocalCopy,
  outdated: Outdated,
): Promise<void> {
  const copyAdvice = reportDifference(session, local, outdated)
  await confirmedOr(
    session.ask,
    { question: `Replace the inventory of ${outdated.applied.by} with yours, as shown?`, flag: '--yes' },
    undoingError(outdated, outdated.canUpdate ? updateAdvice(outdated, session.cluster.file) : [copyAdvice]),
  )
}

/** The refusal of a command that would undo another administrator's changes. `advice` says how to keep them. */
export function undoingError(outdated: Outdated, advice: readonly string[]): DeployError {
  return refusedError({
    code: 'inventory-outdated',
    message: `${appliedText(outdated)}, and this command would undo it`,
    next: [...advice, 'only if you want to undo their changes, add --yes'],
  })
}

/**
 * A diff of the applied and the local inventory files. Falls back to a diff of their values if the texts are equal, or
 * if the two main files have different names.
 */
function differenceOf({ applied, localInventory }: Outdated): string {
  const paths = [...new Set([...Object.keys(applied.sources), ...Object.keys(localInventory.sources)])]
  const fileDiff = paths.map((path) => textDiff(path, sourceIn(applied, path), sourceIn(localInventory, path))).join('')
  return fileDiff !== '' && applied.main === localInventory.main
    ? fileDiff
    : unifiedDiff(
        'the values of the inventory',
        sortedText(sharedValues(applied)),
        sortedText(sharedValues(localInventory)),
      )
}

export function textDiff(path: string, before: string, after: string): string {
  return unifiedDiff(path, before.replaceAll('\r\n', '\n'), after.replaceAll('\r\n', '\n'))
}
