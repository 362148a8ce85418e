import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { writeFiles } from '../../../base/durable-files.ts'
import { refusedError } from '../../../base/errors.ts'
import { decodeText } from '../../../base/text-file.ts'
import { unifiedDiff } from '../../../desired/unified-diff.ts'
import { confirmedOr } from '../../../session/confirm.ts'
import type { Session } from '../../../session/session.ts'
import { timeText } from '../history.ts'
import { meaningOf, meaningText, type AppliedInventory, type WrittenInventory } from '../inventory.ts'
import type { LocalCopy, Position } from '../local/copy.ts'

/** Returns the applied inventory if it differs from the local one, and this controller has never had it. */
export function otherInventory({ base, agreed }: Position, own: WrittenInventory): AppliedInventory | undefined {
  if (base === undefined) return undefined
  return [meaningOf(own), agreed?.meaning].includes(meaningOf(base.inventory)) ? undefined : base.inventory
}

export function appliedText({ by, at }: AppliedInventory): string {
  return `${by} has applied a different inventory at ${timeText(at)}`
}

/** Prints the difference, and writes the applied files where the user can copy them from. Returns the advice to do so. */
export async function reportOther(
  { emit, cluster }: Pick<Session, 'emit' | 'cluster'>,
  local: LocalCopy,
  applied: AppliedInventory,
  own: WrittenInventory,
): Promise<string> {
  const message = `${appliedText(applied)}; the lines with - are theirs, and those with + are yours`
  emit({ type: 'note', message, diff: differenceOf(applied, own) })
  const folder = join(local.folder, 'applied')
  rmSync(folder, { recursive: true, force: true })
  const sources = Object.entries(applied.sources)
  writeFiles(
    sources.map(([path, text]) => ({ path: join(folder, path), content: Buffer.from(text, 'base64'), mode: 0o600 })),
  )
  return `to keep their changes, get them from your repository, or copy them from ${join(folder, applied.main)} to ${cluster.file}`
}

/**
 * If the user has not edited the inventory since it was the applied one, it is only old. The `--yes` of `upgrade` or `rotate-certs` then
 * means that command, and not the undoing. `isMeant`: the command has no other purpose than to apply the inventory, or must not be stopped.
 */
export async function confirmUndoing(
  session: Pick<Session, 'emit' | 'cluster' | 'ask'>,
  local: LocalCopy,
  applied: AppliedInventory,
  own: WrittenInventory,
  isMeant: boolean,
): Promise<void> {
  const advice = await reportOther(session, local, applied, own)
  const needsUp = !isMeant && local.position().agreed?.meaning === meaningOf(own)
  await confirmedOr(
    session.ask,
    { question: `Replace the inventory of ${applied.by} with yours, as shown?`, flag: needsUp ? 'up --yes' : '--yes' },
    refusedError({
      code: 'inventory-outdated',
      message: `${appliedText(applied)}, and this command would undo it`,
      next: [advice, `to apply yours all the same, ${needsUp ? 'first run: etcd-deploy up --yes' : 'add --yes'}`],
    }),
  )
}

function differenceOf(applied: WrittenInventory, own: WrittenInventory): string {
  const textOf = ({ sources }: WrittenInventory, path: string): string =>
    decodeText(Buffer.from(sources[path] ?? '', 'base64'), path).replaceAll('\r\n', '\n')
  const paths = [...new Set([...Object.keys(applied.sources), ...Object.keys(own.sources)])]
  const ofFiles = paths.map((path) => unifiedDiff(path, textOf(applied, path), textOf(own, path))).join('')
  return ofFiles !== '' && applied.main === own.main
    ? ofFiles
    : unifiedDiff('the values of the inventory', meaningText(applied), meaningText(own))
}
