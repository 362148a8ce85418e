import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { DeployError, exitCode } from '#base/errors.ts'
import { refuseUnwritableInventory } from '#editing/edit.ts'
import { differingPaths } from '#inventory/differing-paths.ts'
import type { Cluster } from '#inventory/model.ts'
import { withValues } from '#inventory/source/with-values.ts'
import { tryInventory } from '#inventory/trial.ts'
import type { Session } from '#session/session.ts'
import { sourceIn, valuesOf, writtenInventory } from '../inventory.ts'
import type { LocalCopy } from '../local/copy.ts'
import { clusterFromValues } from '../takeover/resolved.ts'
import { agreementRecord, type Outdated } from './compare.ts'
import { appliedText, textDiff } from './report.ts'
import { hasNewCa, hasNewSigner, chooseSignerCaPath, signerAccess } from './signer.ts'
import { forController, type InventoryValues } from './values.ts'

/**
 * The outcome of `offerUpdate`. `edited`: the values were changed in the file. `copied`: the files of the other
 * administrator have replaced it, and only the next run can load them.
 */
export type Update = { kind: 'edited' | 'copied'; cluster: Cluster } | { kind: 'declined' } | { kind: 'impossible' }

/**
 * Updates the local inventory file if it lacks changes of the "applied" inventory, the one that another administrator
 * has last applied to the cluster. Shows the edit, asks, and writes it. The file keeps its logins and paths.
 */
export async function offerUpdate(
  { emit, ask }: Pick<Session, 'emit' | 'ask'>,
  local: LocalCopy,
  { file, pki }: Cluster,
  outdated: Outdated,
): Promise<Update> {
  const { localInventory, applied, values, canUpdate } = outdated
  if (!canUpdate || !isWritable(file)) return { kind: 'impossible' }
  // If the applied inventory has another certificate of the external CA (`tls.signer`), that needs a file here too.
  const newCa = hasNewCa(outdated) ? chooseSignerCaPath(applied, file, pki.signer?.ca) : undefined
  // Keep the local program that calls the CA, unless the applied inventory has moved to a different CA.
  const signer = {
    ...signerAccess(hasNewSigner(outdated) ? applied : localInventory),
    ...(newCa && { ca: newCa.ca }),
  }
  // The values that the file must have afterwards: the applied ones, with the logins and paths of this machine.
  const targetValues = forController(values, localInventory.value, applied.value, signer)
  // Source files are named relative to a root directory. `main` is the name of `file`, so the rest is that root.
  const pathOf = (name: string): string => join(file.slice(0, -localInventory.main.length), name)
  const editedTexts = await editedInPlace(file, outdated, targetValues)
  const texts = editedTexts ?? copiedSources(outdated, targetValues, pathOf)
  if (texts === undefined) return { kind: 'impossible' }
  const cluster = clusterFromValues(targetValues, file)
  const caFiles = newCa?.files ?? []
  const diff = [...texts].map(([name, text]) => textDiff(pathOf(name), sourceIn(localInventory, name), text)).join('')
  const caNote = caFiles.map(({ path }) => `; the CA of its signer goes to ${path}`).join('')
  emit({ type: 'note', message: appliedText(outdated) + caNote, diff })
  if (!(await ask.confirm(`Update ${basename(file)} as shown?`, '--update-inventory').catch(noWithoutTerminal)))
    return { kind: 'declined' }
  const sources = [...texts].map(([name, text]) => fileToWrite(pathOf(name), localInventory.sources[name], text))
  writeFiles([...caFiles, ...sources])
  emit({ type: 'note', message: `updated ${file}`, stateChanged: true })
  if (editedTexts === undefined) return { kind: 'copied', cluster }
  // Remember that the file now has all applied changes, as the base for later comparisons.
  await local.update(agreementRecord(applied, writtenInventory(cluster)))
  return { kind: 'edited', cluster }
}

/** The new text of each source file, by its name. */
type Texts = ReadonlyMap<string, string>

/**
 * Edits the values in the file's text. Returns undefined if they are computed, or if the result loads to other values.
 */
async function editedInPlace(
  file: string,
  { localInventory }: Outdated,
  target: InventoryValues,
): Promise<Texts | undefined> {
  const edited = withValues(file, sourceIn(localInventory), localInventory.value, target)
  if (edited.kind === 'computed') return undefined
  const trial = await tryInventory(file, edited.text)
  const fits = 'cluster' in trial && differingPaths(valuesOf(trial.cluster), target).length === 0
  return fits ? new Map([[localInventory.main, edited.text]]) : undefined
}

/**
 * Takes over the applied inventory's source files, for values that are computed or imported and so cannot be edited.
 * Returns undefined if that would lose local edits, or overwrite a file that the local inventory does not import.
 */
function copiedSources(
  { localInventory, applied, difference }: Outdated,
  target: InventoryValues,
  pathOf: (name: string) => string,
): Texts | undefined {
  const names = Object.keys(applied.sources).filter((name) => applied.sources[name] !== localInventory.sources[name])
  const isUnrelatedFile = (name: string): boolean => !(name in localInventory.sources) && existsSync(pathOf(name))
  if (difference === 'old and edited' || localInventory.main !== applied.main || names.some(isUnrelatedFile))
    return undefined
  const main = withValues(localInventory.main, sourceIn(applied), applied.value, target)
  if (main.kind === 'computed') return undefined
  const texts = new Map(names.map((name) => [name, sourceIn(applied, name)])).set(localInventory.main, main.text)
  return [...texts].some(([name, text]) => text !== sourceIn(localInventory, name)) ? texts : undefined
}

/** Describes the write of one source file. Throws if it was edited since it was read, as during the question. */
function fileToWrite(
  path: string,
  originalBase64: string | undefined,
  text: string,
): Parameters<typeof writeFiles>[0][number] {
  if (originalBase64 === undefined) return { path, content: text, publicMode: 0o600 }
  const before = readFileSync(path)
  if (before.toString('base64') !== originalBase64)
    throw new DeployError({
      message: `${path} was changed meanwhile; nothing was written`,
      next: 'run the same command again',
    })
  return { path: realpathSync(path), content: text, publicMode: statSync(path).mode & 0o777 }
}

function isWritable(file: string): boolean {
  try {
    refuseUnwritableInventory(file, [])
    return true
  } catch {
    return false
  }
}

/** Without a terminal, a question is refused. That counts as a no here. */
function noWithoutTerminal(error: unknown): false {
  if (error instanceof DeployError && error.exitCode === exitCode.refused) return false
  throw error
}
