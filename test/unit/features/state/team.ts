import { writeFileSync } from 'node:fs'

import type { RunEvent } from '#engine/events.ts'
import { writtenInventory, type AppliedInventory } from '#features/state/inventory.ts'
import { markAppliedNow } from '#features/state/run/parts.ts'
import { agreementRecord } from '#features/state/standing/compare.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Cluster } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { createAsk } from '#ui/ask.ts'
import { Controller, hostNames, twoControllers } from './controllers.ts'

/** The files of a controller by their names. The first one is the inventory. */
export type Sources = Record<string, string>

/**
 * Ana applies the inventories in turn. Ben has `bensSources`, and with `hadFirst`, his directory was up to date with
 * the first one.
 */
export async function team(applied: readonly Sources[], bensSources: Sources, hadFirst = true) {
  const { ana, ben } = await twoControllers()
  let first: AppliedInventory | undefined
  for (const sources of applied) {
    // Node.js loads each path only once.
    const inventory = writtenInventory(await loaded(new Controller(new Map()), sources))
    const replica = ana.connect()
    const state = await replica.store(hostNames, markAppliedNow(inventory, replica.base?.inventory))
    first ??= state.inventory
  }
  await ben.fetch()
  if (hadFirst && first !== undefined) await ben.local.update(agreementRecord(first))
  return { ben, written: await loaded(ben, bensSources) }
}

export function json(values: object): Sources {
  return { 'inventory.json': JSON.stringify(values) }
}

/** A run without a terminal, with these options. */
export function dialog(...flags: string[]): Pick<Session, 'signal' | 'ask' | 'emit'> & { events: RunEvent[] } {
  const { signal } = new AbortController()
  const events: RunEvent[] = []
  const ask = createAsk({ given: new Set(flags), signal, aside: (work) => work(), isUnattended: true })
  return { signal, ask, events, emit: (event: RunEvent) => void events.push(event) }
}

function loaded({ cluster }: Controller, sources: Sources): Promise<Cluster> {
  const pathOf = (name = ''): string => cluster.file.replace('inventory.json', name)
  for (const [name, text] of Object.entries(sources)) writeFileSync(pathOf(name), text)
  return loadInventory(pathOf(Object.keys(sources)[0]), { connects: false })
}
