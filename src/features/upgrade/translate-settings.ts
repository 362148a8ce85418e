import { isDeepStrictEqual } from 'node:util'

import { flags, hasFlag, type Flag } from '#etcd/releases/flags.ts'
import { gateEntries } from '#etcd/settings/setting-values.ts'
import type { InventoryEdit } from '#inventory/source/edit.ts'

type Values = Readonly<Record<string, unknown>>

export interface SettingsTranslation {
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
): SettingsTranslation {
  const common = translated(settings, release)
  const all = [
    difference(['settings'], settings, common),
    ...Object.entries(nodes).map(([name, { settings: nodeSettings = {} }]) => {
      const merged = translated({ ...settings, ...nodeSettings }, release)
      return difference(
        ['nodes', name, 'settings'],
        nodeSettings,
        effectiveNodeSettings(translated(nodeSettings, release), common, merged),
      )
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
    // The successor is either a flag or a feature gate. Use it if the release has it, and otherwise the old name.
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

/**
 * Returns a node's translated settings. A node's `feature-gates` replaces all common gates, while each experimental
 * flag replaces only itself, so the node's effective values must be spelled out.
 */
function effectiveNodeSettings(nodeSettings: Values, common: Values, merged: Values): Values {
  // A common flag whose gate the node has dropped must get its default back. Only one of these gates is on by default.
  const defaults = experimental
    .filter(([name, { gate }]) => gate !== undefined && name in common && !(name in merged))
    .map(([name, { gate }]) => [name, gate === 'TxnModeWriteWithSharedBuffer'] as const)
  return {
    ...nodeSettings,
    ...Object.fromEntries(defaults),
    ...(gatesFlag in nodeSettings && { [gatesFlag]: merged[gatesFlag] }),
  }
}

function difference(path: readonly string[], before: Values, after: Values): SettingsTranslation {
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
