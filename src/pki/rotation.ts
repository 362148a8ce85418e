import { refusedError, type DeployError } from '#base/errors.ts'
import type { State } from './state.ts'

/**
 * CAs are numbered by generation. A rotation replaces the CA in three steps: hosts trust the next one too
 * (`ca.trusted`), it begins to sign (`ca.issues`), and hosts stop trusting the old one. Returns the generation to which
 * the rotation in progress leads, or undefined if there is none.
 */
export function nextGeneration({ ca }: State): number | undefined {
  return ca.trusted.length > 1 ? ca.trusted.at(-1) : undefined
}

/** Begins a rotation: hosts must trust this generation too. */
export function withNext(state: State, generation: number): State {
  return { ...state, ca: { ...state.ca, trusted: [...state.ca.trusted, generation] } }
}

/** Makes this generation the one that signs certificates. Returns undefined if it is already. */
export function withIssuing(state: State, generation: number): State | undefined {
  const { issues, trusted } = state.ca
  if (issues === generation) return undefined
  if (trusted.includes(generation)) return { ...state, ca: { issues: generation, trusted } }
  throw refusal(`the CA of generation ${generation} cannot sign certificates: hosts do not trust it yet`)
}

/** Makes hosts trust exactly these generations. Returns undefined if they do already. */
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

/**
 * Forgets the imported CA as the target once the hosts trust it alone. After a cancelled rotation, it stays the target.
 */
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
