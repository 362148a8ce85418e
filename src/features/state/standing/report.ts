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
import { timeText } from '../history.ts'
import { signerIn, sortedText, sourceIn } from '../inventory.ts'
import type { LocalCopy } from '../local/copy.ts'
import type { Outdated } from './compare.ts'
import { caFileName, hasNewSigner } from './signer.ts'
import { sharedValues } from './values.ts'
import type { Standing } from './working-cluster.ts'

export function appliedText({ applied: { by, at }, own, values, difference }: Outdated): string {
  const keys = differingPaths(sharedValues(own), values).map((path) => pathText(path))
  const shown = [...keys.slice(0, 4), ...(keys.length > 4 ? ['…'] : [])].join(', ')
  return `${by} has applied a ${difference === 'unknown' ? 'different' : 'newer'} inventory at ${timeText(at)} (${shown})`
}

/**
 * Returns advice on updating the inventory. It shows a new `signWith` program, as `--update-inventory` does not ask.
 */
export function updateAdvice(outdated: Outdated, file: string): string[] {
  if (!outdated.canUpdate) return [`to see their changes, and get their files: ${suggest`state fetch`}`]
  const program = hasNewSigner(outdated) ? signerIn(outdated.applied.value)?.signWith : undefined
  const line = program?.map((word) => quoteIfNeeded(word)).join(' ')
  return [
    `get it from your repository, or update ${basename(file)}: ${suggest`state fetch ${!process.stdin.isTTY && '--update-inventory'}`}`,
    ...(line === undefined ? [] : [`tls.signer.signWith then lets this controller run: ${line}`]),
  ]
}

export function warnIfOutdated(emit: Emit, { outdated, conduct, written }: Standing): void {
  if (outdated === undefined) return
  const message = `${appliedText(outdated)}; this command uses ${conduct === 'own' ? 'your file' : 'its values'}`
  const next = updateAdvice(outdated, written.file)
  if (outdated.difference === 'earlier' && conduct !== 'own')
    next.push('if your file is a revert that this command must use, update it and then check it out again')
  emit({ type: 'warning', code: 'inventory-outdated', message, next })
}

export function updateFirst(outdated: Outdated, file: string): DeployError {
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
  writeFiles(files.map(([name, content]) => ({ path: join(folder, name), content, mode: 0o600 })))
  return `to keep their changes, get them from your repository, or copy them from ${join(folder, main)} to ${cluster.file}`
}

export async function confirmUndoing(
  session: Pick<Session, 'emit' | 'cluster' | 'ask'>,
  local: LocalCopy,
  outdated: Outdated,
): Promise<void> {
  const byHand = reportDifference(session, local, outdated)
  await confirmedOr(
    session.ask,
    { question: `Replace the inventory of ${outdated.applied.by} with yours, as shown?`, flag: '--yes' },
    refusedError({
      code: 'inventory-outdated',
      message: `${appliedText(outdated)}, and this command would undo it`,
      next: [
        ...(outdated.canUpdate ? updateAdvice(outdated, session.cluster.file) : [byHand]),
        'only if you want to undo their changes, add --yes',
      ],
    }),
  )
}

function differenceOf({ applied, own }: Outdated): string {
  const paths = [...new Set([...Object.keys(applied.sources), ...Object.keys(own.sources)])]
  const ofFiles = paths.map((path) => textDiff(path, sourceIn(applied, path), sourceIn(own, path))).join('')
  return ofFiles !== '' && applied.main === own.main
    ? ofFiles
    : unifiedDiff('the values of the inventory', sortedText(sharedValues(applied)), sortedText(sharedValues(own)))
}

export function textDiff(path: string, before: string, after: string): string {
  return unifiedDiff(path, before.replaceAll('\r\n', '\n'), after.replaceAll('\r\n', '\n'))
}
