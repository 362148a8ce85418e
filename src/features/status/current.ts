import type { ObservedState } from '#observe/state.ts'
import { machineContext } from '#session/machines.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import type { StatusSection } from '#session/status-section.ts'
import { statusOf } from './evaluate.ts'
import type { ClusterStatus } from './model.ts'
import { readStatus } from './read.ts'
import { loadSections, readMachines } from './sections.ts'

export interface CurrentStatus {
  status: ClusterStatus
  observed: ObservedState
  sections: StatusSection[]
}

/** Reads the cluster and the machines of its clients once. `command` decides how long it waits for these machines. */
export async function currentStatus(session: Session, options: CommonOptions, command: string): Promise<CurrentStatus> {
  const reading = await readStatus(session, () => readMachines(machineContext({ ...session, options, command })))
  const sections = await loadSections()
  return { status: statusOf(reading, sections), observed: reading.observed, sections }
}
