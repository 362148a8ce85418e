import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { DeployError, exitCode } from '#base/errors.ts'
import { encodeLike } from '#base/text-file.ts'
import { refuseUnwritable } from '#editing/edit.ts'
import { differingPaths } from '#inventory/differing-paths.ts'
import type { Cluster } from '#inventory/model.ts'
import { withValues } from '#inventory/source/with-values.ts'
import { tryInventory } from '#inventory/trial.ts'
import type { Session } from '#session/session.ts'
import { sourceIn, valuesOf, writtenInventory } from '../inventory.ts'
import type { LocalCopy } from '../local/copy.ts'
import { resolved } from '../takeover/resolved.ts'
import { agreement, type Outdated } from './compare.ts'
import { appliedText, textDiff } from './report.ts'
import { hasNewCa, hasNewSigner, placeCa, signerAccess } from './signer.ts'
import { forController, type Values } from './values.ts'

/** `copied`: the files of another controller have replaced the inventory, and only the next run can load them. */
export type Update = { kind: 'edited' | 'copied'; cluster: Cluster } | { kind: 'declined' } | { kind: 'impossible' }

/**
 * Shows the edit that gives the local file the applied values, asks, and writes it. The file keeps its logins and
 * paths.
 */
export async function offerUpdate(
  { emit, ask }: Pick<Session, 'emit' | 'ask'>,
  local: LocalCopy,
  { file, pki }: Cluster,
  outdated: Outdated,
): Promise<Update> {
  const { own, applied, values, canUpdate } = outdated
  if (!canUpdate || !isWritable(file)) return { kind: 'impossible' }
  const placed = hasNewCa(outdated) ? placeCa(applied, file, pki.signer?.ca) : undefined
  const signer = { ...signerAccess(hasNewSigner(outdated) ? applied : own), ...(placed && { ca: placed.ca }) }
  const target = forController(values, own.value, applied.value, signer)
  const pathOf = (name: string): string => join(file.slice(0, -own.main.length), name)
  const edited = await editedInPlace(file, outdated, target)
  const texts = edited ?? copiedSources(outdated, target, pathOf)
  if (texts === undefined) return { kind: 'impossible' }
  const cluster = resolved(target, file)
  const cas = placed?.files ?? []
  const diff = [...texts].map(([name, text]) => textDiff(pathOf(name), sourceIn(own, name), text)).join('')
  const ofCa = cas.map(({ path }) => `; the CA of its signer goes to ${path}`).join('')
  emit({ type: 'note', message: appliedText(outdated) + ofCa, diff })
  if (!(await ask.confirm(`Update ${basename(file)} as shown?`, '--update-inventory').catch(noWithoutTerminal)))
    return { kind: 'declined' }
  const sources = [...texts].map(([name, text]) => replacement(pathOf(name), own.sources[name], text))
  writeFiles([...cas, ...sources])
  emit({ type: 'note', message: `updated ${file}`, stateChanged: true })
  if (edited === undefined) return { kind: 'copied', cluster }
  await local.update(agreement(applied, writtenInventory(cluster)))
  return { kind: 'edited', cluster }
}

type Texts = ReadonlyMap<string, string>

async function editedInPlace(file: string, { own }: Outdated, target: Values): Promise<Texts | undefined> {
  const edited = withValues(file, sourceIn(own), own.value, target)
  if (edited.kind === 'computed') return undefined
  const trial = await tryInventory(file, edited.text)
  const fits = 'cluster' in trial && differingPaths(valuesOf(trial.cluster), target).length === 0
  return fits ? new Map([[own.main, edited.text]]) : undefined
}

/** For values that are computed or imported. No file is overwritten that the local inventory does not import. */
function copiedSources(
  { own, applied, difference }: Outdated,
  target: Values,
  pathOf: (name: string) => string,
): Texts | undefined {
  const names = Object.keys(applied.sources).filter((name) => applied.sources[name] !== own.sources[name])
  const isForeign = (name: string): boolean => !(name in own.sources) && existsSync(pathOf(name))
  if (difference === 'old and edited' || own.main !== applied.main || names.some(isForeign)) return undefined
  const main = withValues(own.main, sourceIn(applied), applied.value, target)
  if (main.kind === 'computed') return undefined
  const texts = new Map(names.map((name) => [name, sourceIn(applied, name)])).set(own.main, main.text)
  return [...texts].some(([name, text]) => text !== sourceIn(own, name)) ? texts : undefined
}

function replacement(path: string, read: string | undefined, text: string): Parameters<typeof writeFiles>[0][number] {
  if (read === undefined) return { path, content: text, mode: 0o600 }
  const before = readFileSync(path)
  if (before.toString('base64') !== read)
    throw new DeployError({
      message: `${path} was changed meanwhile; nothing was written`,
      next: 'run the same command again',
    })
  return { path: realpathSync(path), content: encodeLike(before, text), mode: statSync(path).mode & 0o777 }
}

function isWritable(file: string): boolean {
  try {
    refuseUnwritable(file, [])
    return true
  } catch {
    return false
  }
}

function noWithoutTerminal(error: unknown): false {
  if (error instanceof DeployError && error.exitCode === exitCode.refused) return false
  throw error
}
