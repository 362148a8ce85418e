import { existsSync, readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join, relative, resolve } from 'node:path'

import { makeDirectory, writeFiles } from '#base/durable-files.ts'
import { usageError } from '#base/errors.ts'
import { decodeText, encodeLike } from '#base/text-file.ts'
import type { Raw } from '#editing/answers.ts'
import type { Emit } from '#engine/events.ts'
import { lookUp, pathText } from '#inventory/mistakes/describe.ts'
import { wished } from '#inventory/move.ts'
import { localPath } from '#inventory/paths/local-path.ts'
import { editInventory, shown, type InventoryEdit } from '#inventory/source/edit.ts'
import { moveEdits } from '#inventory/source/move-edits.ts'
import { tryInventory } from '#inventory/trial.ts'
import { meaningText, signerIn, valuesOf, type WrittenInventory } from '../inventory.ts'
import { placeCa } from '../standing/signer.ts'
import { resolved } from './resolved.ts'

/** The state does not know who could read a file, and an imported one may have secrets. */
const privateMode = 0o600

/** How the inventory of the new controller differs from the stored one. */
export interface Wishes {
  user?: string | undefined
  key?: string | undefined
  /** New addresses, by the names of nodes. */
  addresses?: ReadonlyMap<string, string>
}

/**
 * Writes the inventory and its imports into the current directory, but overwrites no file. If it cannot be loaded or
 * edited here, its values are written as JSON too. Returns the file to use.
 */
export async function writeInventory(
  inventory: WrittenInventory,
  wishes: Wishes,
  emit: Emit,
): Promise<{ file: string; isNew: boolean }> {
  const { main, sources, value } = inventory
  const file = resolve(main)
  const values = join(dirname(file), `${String(value['cluster'])}.values.json`)
  const edits = [...loginEdits(value, file, wishes), ...addressEdits(value, file, wishes)]
  const [from, { ca, files }] = [signerIn(value)?.ca, placeCa(inventory, file)]
  if (from !== undefined && ca !== undefined && ca !== from) edits.push({ path: ['tls', 'signer', 'ca'], from, to: ca })
  const edited = edits.reduce<unknown>((raw, { path, to }) => withValue(raw, path, to), value) as Raw
  resolved(edited, file)
  const existing = [values, file].find((each) => existsSync(each))
  for (const [name, text] of Object.entries(sources)) {
    const [path, content] = [resolve(name), Buffer.from(text, 'base64')]
    if (!existsSync(path) && path !== file) writeFiles([{ path, content, mode: privateMode }])
    else if (existsSync(path) && !readFileSync(path).equals(content))
      emit({ type: 'warning', message: `${name} differs from the file in the state, and was not overwritten` })
  }
  if (existing !== undefined) return { file: existing, isNew: false }
  writeFiles(files)
  const original = Buffer.from(sources[main] ?? '', 'base64')
  const tried = await tryEdits(file, original, edits, edited)
  if ('why' in tried) {
    writeFiles([{ path: values, content: `${JSON.stringify(edited, undefined, 2)}\n`, mode: privateMode }])
    const next = [`until you have mended that, use its values: -i ${relative('', values)}`]
    emit({ type: 'warning', message: `${main} cannot be used here as it is: ${tried.why}`, next })
  }
  writeFiles([{ path: file, content: 'why' in tried ? original : tried.content, mode: privateMode }])
  const changes = edits.map(({ path, to }) => `${pathText(path)}: ${shown(to)}`).join(', ')
  emit({ type: 'note', message: `wrote ${Object.keys(sources).join(', ')}${changes && `, with ${changes}`}` })
  return { file: 'why' in tried ? values : file, isNew: true }
}

async function tryEdits(
  file: string,
  original: Buffer,
  edits: readonly InventoryEdit[],
  expected: Raw,
): Promise<{ content: Uint8Array | string } | { why: string }> {
  if (file.endsWith('.json'))
    return { content: edits.length === 0 ? original : `${JSON.stringify(expected, undefined, 2)}\n` }
  const source = decodeText(original, file)
  const edited = edits.length === 0 ? { text: source } : editInventory(source, edits)
  if ('why' in edited) return edited
  // The file may be in a directory that does not exist yet.
  makeDirectory(dirname(file), 0o755)
  const trial = await tryInventory(file, edited.text)
  if ('why' in trial) return trial
  const value = valuesOf(trial.cluster)
  if (meaningText({ value }) !== meaningText({ value: expected }))
    return { why: 'it yields other values than on the controller that has applied it' }
  return { content: encodeLike(original, edited.text) }
}

function loginEdits(value: Raw, file: string, { user, key }: Wishes): InventoryEdit[] {
  const pathOf = (text: string, folder: string): string => localPath(text, homedir(), folder)
  const places = [['ssh'], ...Object.keys(value['nodes'] as Raw).map((name) => ['nodes', name, 'ssh'])]
  const editsOf = (name: string, to: string, isSame: (from: string) => boolean): InventoryEdit[] =>
    places.flatMap((place, index): InventoryEdit[] => {
      const path = [...place, name]
      const from = lookUp(path, value).value as string | string[] | undefined
      if (from === undefined) return index === 0 ? [{ path, to }] : []
      if ([from].flat().some(isSame)) return []
      return Array.isArray(from) ? [{ path: [...path, 0], from: from[0] ?? '', to }] : [{ path, from, to }]
    })
  const keyFile = key && pathOf(key, process.cwd())
  return [
    ...(user ? editsOf('user', user, (from) => from === user) : []),
    ...(keyFile ? editsOf('key', keyFile, (from) => pathOf(from, dirname(file)) === keyFile) : []),
  ]
}

function addressEdits(value: Raw, file: string, { addresses = new Map() }: Wishes): InventoryEdit[] {
  const { nodes } = resolved(value, file)
  return [...addresses].flatMap(([name, address]) => {
    const from = nodes.find((node) => node.name === name)
    if (from === undefined)
      throw usageError(
        `--nodes: the cluster has no node ${name}`,
        `it has ${nodes.map((node) => node.name).join(', ')}`,
      )
    return moveEdits(value, { node: name, from, to: wished(from, { node: name, peer: address, client: address }) })
  })
}

function withValue(raw: unknown, [key, ...rest]: InventoryEdit['path'], value: unknown): unknown {
  if (key === undefined) return value
  const inner = withValue((raw as Raw | undefined)?.[key], rest, value)
  return typeof key === 'number'
    ? Object.assign([...((raw ?? []) as unknown[])], { [key]: inner })
    : { ...(raw as Raw), [key]: inner }
}
