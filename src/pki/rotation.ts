import { refusedError, type DeployError } from '#base/errors.ts'
import type { State } from './state.ts'

/** The next CA of the rotation in progress. Undefined if there is none. */
export function nextGeneration({ ca }: State): number | undefined {
  return ca.trusted.length > 1 ? ca.trusted.at(-1) : undefined
}

/** Adds the next CA to the trusted ones. */
export function withNext(state: State, generation: number): State {
  return { ...state, ca: { ...state.ca, trusted: [...state.ca.trusted, generation] } }
}

/** Returns undefined if this CA already signs certificates. */
export function withIssuing(state: State, generation: number): State | undefined {
  const { issues, trusted } = state.ca
  if (issues === generation) return undefined
  if (trusted.includes(generation)) return { ...state, ca: { issues: generation, trusted } }
  throw refusal(`the CA of generation ${generation} cannot sign certificates: hosts do not trust it yet`)
}

/** Returns undefined if hosts already trust exactly these CAs. */
export function withTrusted(state: State, generations: readonly number[]): State | undefined {
  const { issues, trusted } = state.ca
  const desired = [...new Set(generations)]
  const unknown = desired.find((generation) => !state.authorities.some((ca) => ca.generation === generation))
  if (unknown !== undefined) throw refusal(`there is no CA of generation ${unknown}`)
  if (!desired.includes(issues))
    throw refusal(`the CA of generation ${issues} signs certificates, so hosts must trust it`)
  if (desired.length === trusted.length && desired.every((generation) => trusted.includes(generation))) return undefined
  return withoutReachedTarget({ ...state, ca: { issues, trusted: desired } })
}

/** The target of `rotate-certs --ca --to imported`, until a rotation to it has started. */
export function importedTarget({ importedTarget: target, ca }: State): number | undefined {
  return target !== undefined && ca.trusted.includes(target) ? undefined : target
}

/** An imported CA stays the target until the hosts trust no other CA, even after a rotation was cancelled. */
function withoutReachedTarget({ importedTarget: target, ...state }: State): State {
  const isDone = target === undefined || (state.ca.trusted.length === 1 && state.ca.trusted.includes(target))
  return isDone ? state : { ...state, importedTarget: target }
}

export function highestGeneration({ authorities }: State): number {
  return Math.max(...authorities.map(({ generation }) => generation))
}

function refusal(message: string): DeployError {
  return refusedError({ message })
}
