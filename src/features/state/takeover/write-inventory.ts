import { existsSync, readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join, relative, resolve } from 'node:path'

import { makeDirectory, writeFiles } from '#base/durable-files.ts'
import { usageError } from '#base/errors.ts'
import { decodeLoosely } from '#base/text-file.ts'
import type { Raw } from '#editing/answers.ts'
import type { Emit } from '#engine/events.ts'
import { isJsonFile } from '#inventory/loading/json.ts'
import { valueAtPath, pathText } from '#inventory/mistakes/describe.ts'
import { endpointsAfterMove } from '#inventory/move.ts'
import { localPath } from '#inventory/paths/local-path.ts'
import { editInventory, inventoryValueText, type InventoryEdit } from '#inventory/source/edit.ts'
import { moveEdits } from '#inventory/source/move-edits.ts'
import { tryInventory } from '#inventory/trial.ts'
import { meaningText, signerIn, valuesOf, type WrittenInventory } from '../inventory.ts'
import { chooseSignerCaPath } from '../standing/signer.ts'
import { clusterFromValues } from './resolved.ts'

/** Only their owner may read the files: their original modes are not stored, and an imported file may hold secrets. */
const privateMode = 0o600

/** How the inventory of the new controller differs from the stored one. `user` and `key` are for SSH. */
export interface InventoryOverrides {
  user?: string | undefined
  key?: string | undefined
  /** New addresses, by the names of nodes. */
  addresses?: ReadonlyMap<string, string>
}

/**
 * Sets up a new controller with the inventory that is stored on the hosts, in the shared state. Writes it and the files
 * that it imports into the current directory, but overwrites none. An inventory is a program; if it cannot be loaded or
 * edited here, the values that it yielded are written as JSON too. Returns the file to use.
 */
export async function writeInventory(
  inventory: WrittenInventory,
  overrides: InventoryOverrides,
  emit: Emit,
): Promise<{ file: string; isNew: boolean }> {
  const { main, sources, value } = inventory
  const file = resolve(main)
  const valuesFile = join(dirname(file), `${String(value['cluster'])}.values.json`)
  const edits = [...loginEdits(value, file, overrides), ...addressEdits(value, file, overrides)]
  // The certificate of an external CA (`tls.signer.ca`) may need another path on this machine.
  const storedCaPath = signerIn(value)?.ca
  const { ca: caPath, files: caFiles } = chooseSignerCaPath(inventory, file)
  if (storedCaPath !== undefined && caPath !== undefined && caPath !== storedCaPath)
    edits.push({ path: ['tls', 'signer', 'ca'], from: storedCaPath, to: caPath })
  const editedValues = edits.reduce<unknown>((raw, { path, to }) => withValue(raw, path, to), value) as Raw
  // This throws if the edited values are no valid inventory, before any file is written.
  clusterFromValues(editedValues, file)
  const existing = [valuesFile, file].find((each) => existsSync(each))
  for (const [name, text] of Object.entries(sources)) {
    const path = resolve(name)
    const content = Buffer.from(text, 'base64')
    if (!existsSync(path) && path !== file) writeFiles([{ path, content, publicMode: privateMode }])
    else if (existsSync(path) && !readFileSync(path).equals(content))
      emit({ type: 'warning', message: `${name} differs from the file in the state, and was not overwritten` })
  }
  if (existing !== undefined) return { file: existing, isNew: false }
  writeFiles(caFiles)
  const original = Buffer.from(sources[main] ?? '', 'base64')
  const tried = await tryEdits(file, original, edits, editedValues)
  if ('why' in tried) {
    writeFiles([
      { path: valuesFile, content: `${JSON.stringify(editedValues, undefined, 2)}\n`, publicMode: privateMode },
    ])
    const next = [`until you have mended that, use its values: -i ${relative('', valuesFile)}`]
    emit({ type: 'warning', message: `${main} cannot be used here as it is: ${tried.why}`, next })
  }
  writeFiles([{ path: file, content: 'why' in tried ? original : tried.content, publicMode: privateMode }])
  const changes = edits.map(({ path, to }) => `${pathText(path)}: ${inventoryValueText(to)}`).join(', ')
  emit({ type: 'note', message: `wrote ${Object.keys(sources).join(', ')}${changes && `, with ${changes}`}` })
  return { file: 'why' in tried ? valuesFile : file, isNew: true }
}

/** Applies the edits to the inventory's source, and checks that it then loads to the `expected` values. */
async function tryEdits(
  file: string,
  original: Buffer,
  edits: readonly InventoryEdit[],
  expected: Raw,
): Promise<{ content: Uint8Array | string } | { why: string }> {
  if (isJsonFile(file))
    return { content: edits.length === 0 ? original : `${JSON.stringify(expected, undefined, 2)}\n` }
  // If the text cannot be decoded, its trial fails, and the caller uses the stored values.
  const source = decodeLoosely(original)
  const edited = edits.length === 0 ? { text: source } : editInventory(source, edits)
  if ('why' in edited) return edited
  // The file may be in a directory that does not exist yet.
  makeDirectory(dirname(file), 0o755)
  const trial = await tryInventory(file, edited.text)
  if ('why' in trial) return trial
  const value = valuesOf(trial.cluster)
  if (meaningText({ value }) !== meaningText({ value: expected }))
    return { why: 'it yields other values than on the controller that has applied it' }
  return { content: edits.length === 0 ? original : edited.text }
}

function loginEdits(value: Raw, file: string, { user, key }: InventoryOverrides): InventoryEdit[] {
  const pathOf = (text: string, folder: string): string => localPath(text, homedir(), folder)
  const sshPaths = [['ssh'], ...Object.keys(value['nodes'] as Raw).map((name) => ['nodes', name, 'ssh'])]
  const editsOf = (name: string, to: string, isSame: (from: string) => boolean): InventoryEdit[] =>
    sshPaths.flatMap((sshPath, index): InventoryEdit[] => {
      const path = [...sshPath, name]
      const from = valueAtPath(path, value).value as string | string[] | undefined
      // Add a missing option only to the top-level `ssh`, from which the nodes inherit it.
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

function addressEdits(value: Raw, file: string, { addresses = new Map() }: InventoryOverrides): InventoryEdit[] {
  const { nodes } = clusterFromValues(value, file)
  return [...addresses].flatMap(([name, address]) => {
    const from = nodes.find((node) => node.name === name)
    if (from === undefined)
      throw usageError(
        `--nodes: the cluster has no node ${name}`,
        `it has ${nodes.map((node) => node.name).join(', ')}`,
      )
    return moveEdits(value, {
      node: name,
      from,
      to: endpointsAfterMove(from, { node: name, peer: address, client: address }),
    })
  })
}

function withValue(raw: unknown, [key, ...rest]: InventoryEdit['path'], value: unknown): unknown {
  if (key === undefined) return value
  const inner = withValue((raw as Raw | undefined)?.[key], rest, value)
  return typeof key === 'number'
    ? Object.assign([...((raw ?? []) as unknown[])], { [key]: inner })
    : { ...(raw as Raw), [key]: inner }
}
