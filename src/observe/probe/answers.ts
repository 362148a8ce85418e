import type { HostReading, Probe } from '#engine/playbook.ts'
import { withHost, type Answer, type ReachedHost, type ObservedState } from '../state.ts'

/** The probes that a playbook's steps add to the usual ones. */
export function playbookProbes(stages: readonly { steps: readonly { probe?: Probe }[] }[]): Probe[] {
  const probes = stages.flatMap(({ steps }) => steps.flatMap(({ probe }) => probe ?? []))
  const byName = new Map(probes.map((probe) => [probe.name, playbookProbe(probe)]))
  return [...byName.values()]
}

/** Names a probe so that `answerOf` finds its answer. */
export function playbookProbe({ name, script }: Probe): Probe {
  return { name: `${mark}${name}`, script }
}

/** The answers to these probes, by the names of the probes. */
export function readAnswers(reading: Extract<HostReading, { kind: 'read' }>): ReadonlyMap<string, Answer> {
  return new Map(
    Object.entries(reading.outputs)
      .filter(([name]) => name.startsWith(mark))
      .map(([name, { code, stdout }]) => [name.slice(mark.length), { code, stdout }]),
  )
}

/** A host's answer to a step's own probe. Undefined if the probe did not run. */
export function answerOf(host: ReachedHost, probe: string): Answer | undefined {
  return host.answers?.get(probe)
}

/** For `predict`: the state if the host had answered a step's own probe with this text and exit status 0. */
export function withAnswer(observed: ObservedState, host: string, probe: string, stdout: string): ObservedState {
  return withHost(observed, host, ({ answers }) => ({ answers: new Map(answers).set(probe, { code: 0, stdout }) }))
}

/** Distinguishes these probes from those of etcd-deploy. */
const mark = 'playbook: '
