import { DeployError } from '#base/errors.ts'
import type { StageTarget } from '#desired/state.ts'
import { nextWave, type Wave } from '#engine/plan.ts'
import { startLearner } from '#features/members/add-steps.ts'
import type { Cluster } from '#inventory/model.ts'
import { reached, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { guard } from '#preflight/quorum/restart.ts'
import type { Playbook } from '#steps/playbook.ts'
import { startMember, waitForMember } from '#steps/scripts/start-and-restart.ts'
import { desiredState } from '../desired/samples.ts'
import { bootstrapped } from './quorum-states.ts'

/** A playbook, the initial state of the cluster, and the inventory for each stage. */
export interface Case {
  playbook: Playbook
  inventory: Cluster
  from: ObservedState
  at?(target: StageTarget | undefined): Cluster
  joins?: string
  leaves?: { name: string; id: string }
}

type Voting = 'healthy' | 'may vote' | 'down'

/** Computes the voters from the member list and the hosts. This is independent of `voters` in src, which the quorum check uses. */
export function voting(observed: ObservedState): Map<string, Voting> {
  const hosts = [...observed.hosts].flatMap(([name, hostState]) =>
    hostState.kind === 'reached' ? [{ name, on: hostState }] : [],
  )
  const list = hosts.find(({ on: hostState }) => hostState.etcd?.members !== undefined)?.on.etcd?.members ?? []
  return new Map(
    list
      .filter(({ isLearner }) => !isLearner)
      .map(({ name, peerUrls }) => {
        const node = name || `node${peerUrls[0]?.match(/\.(\d+):/)?.[1]}`
        return [node, stateOf(hosts.find((each) => each.name === node)?.on)]
      }),
  )
}

function stateOf(hostState: ReachedHost | undefined): Voting {
  if (hostState === undefined) return 'may vote'
  if (hostState.etcd?.healthy === true) return 'healthy'
  if (hostState.process === undefined || hostState.unit.active !== 'active') return 'down'
  return hostState.etcd?.status !== undefined && hostState.etcd.status.leader === undefined ? 'down' : 'may vote'
}

/** Finds the members whose process a change ends or replaces, independent of `takesDown` and of the wording. */
export function interrupted(wave: Wave<ObservedState>, before: ObservedState): string[] {
  // These scripts leave a process alone, although they predict a healthy one.
  const harmless = new Set([startMember, startLearner, waitForMember])
  return wave
    .filter((change) => {
      const running = reached(before, change.host)?.process
      const isReplaced = running !== undefined && reached(change.predict(before), change.host)?.process !== running
      return isReplaced && !harmless.has(change.script.text)
    })
    .map(({ host }) => host)
}

const majority = (count: number): number => Math.floor(count / 2) + 1

function count(voters: ReadonlyMap<string, Voting>, without: readonly string[] = []): number {
  return [...voters].filter(([name, state]) => state === 'healthy' && !without.includes(name)).length
}

/** Applies all waves like the engine, and stops if it would refuse. Returns the first violation, if any. */
export function walk(
  { playbook, inventory, from, at, joins, leaves }: Case,
  allowDowntime = false,
): string | undefined {
  let current = from
  for (const stage of playbook.stages) {
    const of = at?.(stage.target) ?? inventory
    const coming = { ...(joins === undefined ? {} : { joins }), ...(leaves === undefined ? {} : { leaves }) }
    const desired = { ...desiredState(of, current, bootstrapped), ...coming }
    for (let number = 0; ; number++) {
      if (number > 200) return 'the plan never ends'
      const wave = planned(() => nextWave(stage.steps, desired, current))
      if (wave === 'refused') return undefined
      if (wave.length === 0) break
      const down = wave.find(({ takesDown }) => takesDown !== undefined)
      const refusal = down && guard(of, down, current)
      if (refusal !== undefined && !(refusal.allowedBy !== undefined && allowDowntime)) return undefined
      const wrong = refusal === undefined ? harmOf(current, wave) : undefined
      if (wrong !== undefined) return `${stage.name}: ${wrong}`
      current = wave.reduce((state, change) => change.predict(state), current)
    }
  }
  return undefined
}

function planned(plan: () => Wave<ObservedState>): Wave<ObservedState> | 'refused' {
  try {
    return plan()
  } catch (error) {
    if (error instanceof DeployError) return 'refused'
    throw error
  }
}

export function harmOf(before: ObservedState, wave: Wave<ObservedState>): string | undefined {
  const voters = voting(before)
  const gone = interrupted(wave, before)
  const spent = gone.filter((name) => ['healthy', 'may vote'].includes(voters.get(name) ?? 'down'))
  if (spent.length > 0 && count(voters, gone) < majority(voters.size))
    return `${gone.join(', ')} down: ${count(voters, gone)} healthy of ${voters.size} left`
  const after = voting(wave.reduce((state, change) => change.predict(state), before))
  const hadQuorum = count(voters) >= majority(voters.size)
  if (after.size !== voters.size && hadQuorum && count(after) < majority(after.size))
    return `${wave.map(({ what }) => what).join(', ')}: ${count(after)} healthy of ${after.size}`
  return undefined
}
