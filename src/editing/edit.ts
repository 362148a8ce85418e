import { accessSync, constants, readFileSync, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { DeployError, exitCode } from '#base/errors.ts'
import { decodeText } from '#base/text-file.ts'
import { unifiedDiff } from '#desired/unified-diff.ts'
import { isJsonFile } from '#inventory/loading/json.ts'
import { pathText } from '#inventory/mistakes/describe.ts'
import type { Cluster } from '#inventory/model.ts'
import { editInventory, inventoryValueText, type InventoryEdit } from '#inventory/source/edit.ts'
import type { FileEdit } from '#inventory/source/file-edit.ts'
import { replacedLines } from '#inventory/source/replaced-lines.ts'
import { stillNamed } from '#inventory/still-named.ts'
import { tryInventory } from '#inventory/trial.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'

/**
 * An inventory is a TypeScript program, so code may compute the value that is to change. The outcome is then
 * `computed`: the file is left alone, and the user is told which edit to make.
 */
type FileOutcome = { kind: 'edited'; cluster: Cluster } | { kind: 'computed' }
/** `nothing`: the inventory has these values already. */
export type InventoryOutcome = FileOutcome | { kind: 'nothing' }

/** What an edit of the inventory needs of the session. */
export interface Editing extends Pick<Session, 'cluster' | 'emit' | 'ask' | 'sharing'> {
  /** What the command does to the cluster after the edit. If set, one question asks for consent to both. */
  purpose?: string
}

/**
 * Sets values in the inventory file, with the user's consent. `leadsTo` gets the cluster that the edited file
 * describes, and returns whether it is the intended one. `beforeWriting` runs once the user has agreed.
 */
export async function editInventoryFile(
  session: Editing,
  edits: readonly InventoryEdit[],
  { leadsTo = () => true, beforeWriting }: Partial<Pick<FileEdit, 'leadsTo' | 'beforeWriting'>> = {},
): Promise<InventoryOutcome> {
  if (edits.length === 0) return { kind: 'nothing' }
  return changeInventoryFile(session, {
    edit: (source) => editInventory(source, edits),
    toMake: edits.map(editText),
    outdated: edits.flatMap(({ from }) => (typeof from === 'string' ? [from] : [])),
    leadsTo,
    ...(beforeWriting && { beforeWriting }),
  })
}

/**
 * Checks an edit of the inventory, shows its diff, asks the user and writes the file. If the edit cannot be made
 * safely, it prints the instructions for the user (`change.toMake`) instead.
 */
export async function changeInventoryFile(
  { cluster: { file }, emit, ask, sharing, purpose }: Editing,
  change: FileEdit,
): Promise<FileOutcome> {
  // Administrators may share the inventory through the hosts. If another one has applied a newer inventory than this
  // file, the run uses that one, and the edit changes its values instead of the file.
  const applied = await sharing?.editApplied(change)
  if (applied !== undefined) return { kind: 'edited', cluster: applied }
  const path = realpathSync(file)
  const before = readFileSync(path)
  const question = `Edit ${file} as shown${purpose === undefined ? '' : `, and ${purpose}`}?`
  const propose = async (text: string): Promise<void> => {
    const message = change.isConfirmed === true ? `edit ${file}` : `proposed edit of ${file}`
    emit({ type: 'note', message, diff: unifiedDiff(file, decodeText(before, path), text) })
    if (change.isConfirmed !== true && !(await ask.confirm(question, '--yes'))) throw notConfirmed()
  }
  const edited = await tryEdit(path, before, change, propose)
  if ('why' in edited) {
    emit({ type: 'warning', message: `${file} was not edited: ${edited.why}`, next: [...change.toMake] })
    return { kind: 'computed' }
  }
  await change.beforeWriting?.(replacedLines(decodeText(before, path), edited.text))
  if (!readFileSync(path).equals(before))
    throw new DeployError({
      message: `${file} was changed meanwhile; nothing was written`,
      next: 'run the same command again',
    })
  writeFiles([{ path, content: edited.text, publicMode: statSync(path).mode & 0o777 }])
  sharing?.inventoryEdited(edited.cluster)
  // Warn of replaced values, such as an old address, that still appear elsewhere in the file.
  for (const { name, lines } of stillNamed(edited.text, change.outdated, edited.cluster))
    emit({ type: 'warning', message: `${file}: ${linesText(lines)} ${name}`, next: ['if this is outdated, edit it'] })
  return { kind: 'edited', cluster: edited.cluster }
}

async function tryEdit(
  path: string,
  before: Buffer,
  { edit, toMake, leadsTo, insertsCode = false }: FileEdit,
  propose: (text: string) => Promise<void>,
): Promise<{ text: string; cluster: Cluster } | { why: string }> {
  if (isJsonFile(path)) return { why: 'the program that generates it would undo the edit; change its input' }
  const source = decodeText(before, path)
  const edited = edit(source)
  if (edited.kind === 'computed') return edited
  refuseUnwritableInventory(path, toMake)
  // `tryInventory` imports the edited file, which runs it. So an edit that inserts code needs consent first. Other
  // edits are proposed only once they are known to work.
  if (insertsCode) await propose(edited.text)
  const trial = await tryInventory(path, edited.text)
  if ('why' in trial) return { why: `the edited file would be invalid: ${trial.why}` }
  if (!leadsTo(trial.cluster)) return { why: 'the edited file would have another meaning' }
  if (!insertsCode) await propose(edited.text)
  return { text: edited.text, cluster: trial.cluster }
}

/** Also checks the directory, as the file is replaced with a new one. */
export function refuseUnwritableInventory(path: string, toMake: readonly string[]): void {
  try {
    accessSync(path, constants.W_OK)
    accessSync(dirname(path), constants.W_OK | constants.X_OK)
  } catch (cause) {
    throw new DeployError({
      message: `this command edits the inventory ${path}, but you have no permission to write it`,
      answered: cause instanceof Error ? cause.message : String(cause),
      next: ['make the file and its directory writable, or edit it yourself:', ...toMake],
      exitCode: exitCode.usage,
      cause,
    })
  }
}

export function editText({ path, from, to }: InventoryEdit): string {
  const currentText = from === undefined ? 'not set now' : `now ${inventoryValueText(from)}`
  return `set ${pathText(path)}: ${inventoryValueText(to)} (${currentText})`
}

function linesText(lines: readonly number[]): string {
  return lines.length === 1 ? `line ${lines[0]} still names` : `lines ${lines.join(', ')} still name`
}
