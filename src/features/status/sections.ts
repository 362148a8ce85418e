import type { ObserveContext } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { features } from '#session/feature.ts'
import type { MachineContext } from '#session/machines.ts'
import type { StatusSection } from '#session/status-section.ts'

/** What each section has read. A section is the part of the status that another feature adds, such as backups. */
export type SectionReadings = ReadonlyMap<StatusSection, unknown>

export async function loadSections(): Promise<StatusSection[]> {
  return (await Promise.all(features().map(async (feature) => (await feature.status?.()) ?? []))).flat()
}

export function readSections(
  context: ObserveContext,
  pki: PkiStore | undefined,
  observed: ObservedState,
  early: SectionReadings,
): Promise<SectionReadings> {
  return readEach(async (section) => early.get(section) ?? section.read?.(context, pki, observed))
}

export function readEarly(context: ObserveContext): Promise<SectionReadings> {
  return readEach((section) => section.readEarly?.(context))
}

export function readMachines(context: MachineContext): Promise<SectionReadings> {
  return readEach((section) => section.readMachines?.(context))
}

async function readEach(read: (section: StatusSection) => Promise<unknown> | undefined): Promise<SectionReadings> {
  const entries = (await loadSections()).map(async (section) => [section, await read(section)] as const)
  return new Map((await Promise.all(entries)).filter(([, reading]) => reading !== undefined))
}
