import { keyText } from '../key-text.ts'
import { isBeingDeleted, kubernetesObject, labelOf } from '../kubernetes.ts'
import { keysText } from '../selection.ts'
import { requestBytes, type LeftOut, type Step } from './steps.ts'

type Action = 'bring back' | 'reset' | 'delete'

interface Tally {
  count: number
  first: string[]
  /** An example and the number of keys for each directory, so that the examples show all that a prefix covers. */
  directories: Map<string, { example: string; count: number }>
}

const examples = 8
const mostDirectories = 1000

/** Counts the steps of a restore, and keeps examples. It keeps no values. */
export class Preview {
  count = 0
  /** An estimate of the growth of the database. */
  growthBytes = 0
  requestBytes = 0
  largestRequestBytes = 0
  hasKubernetes = false
  beingDeleted = 0
  readonly #tallies = new Map<Action, Tally>()

  add(step: Step): void {
    const { key, before, after } = step
    this.count++
    // A record has a header, and the pages of the database are not full.
    this.growthBytes += 1.5 * (key.length + (after?.length ?? 0) + 64)
    this.requestBytes += requestBytes(step)
    this.largestRequestBytes = Math.max(this.largestRequestBytes, requestBytes(step))
    if (after !== undefined && isBeingDeleted(after)) this.beingDeleted++
    const action = before === undefined ? 'bring back' : after === undefined ? 'delete' : 'reset'
    const tally: Tally = this.#tallies.get(action) ?? { count: 0, first: [], directories: new Map() }
    this.#tallies.set(action, tally)
    if (tally.count++ < examples) tally.first.push(this.#label(step))
    const name = key.toString('latin1', 0, key.lastIndexOf('/') + 1)
    const directory = tally.directories.get(name)
    if (directory !== undefined) directory.count++
    else if (tally.directories.size < mostDirectories)
      tally.directories.set(name, { example: this.#label(step), count: 1 })
  }

  async *counting(steps: AsyncIterable<Step>): AsyncGenerator<Step> {
    for await (const step of steps) {
      this.add(step)
      yield step
    }
  }

  lines(): string[] {
    return (['bring back', 'reset', 'delete'] as const).flatMap((action) => {
      const tally = this.#tallies.get(action)
      return tally === undefined ? [] : [`  ${action} ${keysText(tally.count)}:`, ...exampleLines(tally)]
    })
  }

  #label({ key, before, after }: Step): string {
    const object = kubernetesObject(key, after ?? before)
    this.hasKubernetes ||= object !== undefined
    return labelOf(keyText(key), object)
  }
}

export function leftOutLines({ leased, changed, created, rewritten }: LeftOut): string[] {
  const reasons: [number, string][] = [
    [changed, 'changed since then; --overwrite resets such keys'],
    [created, 'created since then; --prune deletes such keys'],
    [leased, 'with a lease, then or now; such keys belong to the client that renews the lease'],
    [rewritten, 'written again after that restore'],
  ]
  return reasons.flatMap(([count, reason]) => (count === 0 ? [] : [`  leave out ${keysText(count)} ${reason}`]))
}

function exampleLines({ count, first, directories }: Tally): string[] {
  if (count <= examples) return first.map((label) => `    ${label}`)
  const largest = [...directories.values()].toSorted((a, b) => b.count - a.count).slice(0, examples)
  const rest = largest.reduce((left, directory) => left - directory.count, count)
  const more = (others: number): string =>
    others === 0 ? '' : `, and ${others.toLocaleString('en-US')} more beside it`
  return [
    ...largest.map((directory) => `    ${directory.example}${more(directory.count - 1)}`),
    ...(rest === 0 ? [] : [`    and ${keysText(rest)} elsewhere`]),
  ]
}
