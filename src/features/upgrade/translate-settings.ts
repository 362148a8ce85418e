import { isDeepStrictEqual } from 'node:util'

import { flags, hasFlag, type Flag } from '#etcd/settings/flags.ts'
import { gateEntries } from '#etcd/settings/setting-values.ts'
import type { InventoryEdit } from '#inventory/source/edit.ts'

type Values = Readonly<Record<string, unknown>>

export interface Translation {
  /** Paths of the settings to remove, before the edits are made. */
  removed: string[][]
  edits: InventoryEdit[]
}

/**
 * Gives settings the names that they have in this release: 3.6 has turned the experimental flags into plain ones and
 * feature gates. A setting without a counterpart stays, so that the check of the inventory reports it.
 */
export function translateSettings(
  { settings = {}, nodes }: { settings?: Values; nodes: Readonly<Record<string, { settings?: Values }>> },
  release: string,
): Translation {
  const common = translated(settings, release)
  const all = [
    difference(['settings'], settings, common),
    ...Object.entries(nodes).map(([name, { settings: own = {} }]) => {
      const merged = translated({ ...settings, ...own }, release)
      return difference(['nodes', name, 'settings'], own, ofNode(translated(own, release), common, merged))
    }),
  ]
  return { removed: all.flatMap(({ removed }) => removed), edits: all.flatMap(({ edits }) => edits) }
}

const gatesFlag = 'feature-gates'
const experimental = Object.entries<Flag>(flags).filter(([name]) => name.startsWith('experimental-'))

function translated(settings: Values, release: string): Values {
  const values = new Map(Object.entries(settings).filter(([, value]) => value !== undefined))
  const before = new Map<string, unknown>(gateEntries(settings[gatesFlag]))
  const gates = new Map(before)
  for (const [oldName, flag] of experimental) {
    const newName = flag.gate ?? flag.renamedTo
    if (newName === undefined) continue
    const [holder, newFlag] = flag.gate === undefined ? [values, newName] : [gates, gatesFlag]
    if (hasFlag(flags[newFlag as keyof typeof flags], release)) move(values, oldName, holder, newName)
    else if (hasFlag(flag, release)) move(holder, newName, values, oldName)
  }
  if (gates.size === 0) values.delete(gatesFlag)
  else if (gates.size !== before.size) values.set(gatesFlag, Object.fromEntries(gates))
  return Object.fromEntries(values)
}

function move(from: Map<string, unknown>, name: string, to: Map<string, unknown>, newName: string): void {
  if (from.has(name)) to.set(newName, from.get(name))
  from.delete(name)
}

/** The feature gates of a node replace all common ones, while each experimental flag replaces only itself. */
function ofNode(own: Values, common: Values, merged: Values): Values {
  const defaults = experimental
    .filter(([name, { gate }]) => gate !== undefined && name in common && !(name in merged))
    .map(([name, { gate }]) => [name, gate === 'TxnModeWriteWithSharedBuffer'] as const)
  return { ...own, ...Object.fromEntries(defaults), ...(gatesFlag in own && { [gatesFlag]: merged[gatesFlag] }) }
}

function difference(path: readonly string[], before: Values, after: Values): Translation {
  const isChanged = (name: string): boolean => !isDeepStrictEqual(before[name], after[name])
  const changedIn = (values: Values): string[] => Object.keys(values).filter(isChanged)
  return {
    removed: changedIn(before).map((name) => [...path, name]),
    edits: changedIn(after).flatMap((name) => insertions([...path, name], after[name])),
  }
}

function insertions(path: readonly string[], value: unknown): InventoryEdit[] {
  if (typeof value !== 'object' || value === null) return [{ path, to: value as InventoryEdit['to'] }]
  return Object.entries(value).flatMap(([key, each]) => insertions([...path, key], each))
}
