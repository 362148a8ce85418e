import { keyText } from '../key-text.ts'
import { kindTexts, kubernetesObject, keyLabel } from '../kubernetes/label.ts'
import { gainsMark, haveOtherUids } from '../kubernetes/stored.ts'
import { firstOf, keysText, type Selection } from '../selection.ts'
import { coversOwners, type KeyRestoreRequest } from './request.ts'
import { requestBytes, type KeyWrite } from './steps.ts'

const actions = ['cancel the deletion of', 'bring back', 'reset', 'replace', 'delete'] as const
type Action = (typeof actions)[number]

/** The keys that have the same action. */
interface Tally {
  count: number
  /** The labels of the first keys, up to `maxExamples`. */
  first: string[]
  /** The number of Kubernetes objects of each kind. */
  kinds: Map<string, number>
  /** An example and the number of keys for each directory, so that the examples show all that a prefix covers. */
  directories: Map<string, { example: string; count: number }>
}

const maxExamples = 8
const maxDirectories = 1000

/**
 * The summary that `keys restore` shows before it asks for confirmation. It counts the steps, each a put or a delete of
 * one key, and keeps example keys, but no values.
 */
export class Preview {
  count = 0
  /** An estimate of the growth of the database. */
  growthBytes = 0
  /** The total size of the requests to etcd. */
  requestBytes = 0
  largestRequestBytes = 0
  /** True if Kubernetes objects are restored by a key prefix, which may not include the objects that own them. */
  mayLackOwners = false
  /** The prefix under which kube-apiserver stores its objects. */
  readonly #root: string
  /** The request covers a whole namespace or a whole deletion, instead of just a key prefix. */
  readonly #isWhole: boolean
  readonly #tallies = new Map<Action, Tally>()

  constructor(request: Selection & Pick<KeyRestoreRequest, 'until'>) {
    this.#root = request.root
    this.#isWhole = coversOwners(request)
  }

  add(step: KeyWrite): void {
    const { key, before, after } = step
    this.count++
    // Add 64 bytes for etcd's record around the key, and half of the sum because database pages are not full.
    this.growthBytes += 1.5 * (key.length + (after?.length ?? 0) + 64)
    this.requestBytes += requestBytes(step)
    this.largestRequestBytes = Math.max(this.largestRequestBytes, requestBytes(step))
    const object = kubernetesObject(key, step.object ?? after ?? before, this.#root)
    const label = (): string => keyLabel(keyText(key), object)
    this.mayLackOwners ||= object !== undefined && !this.#isWhole
    const action = actionOf(step)
    const tally: Tally = this.#tallies.getOrInsertComputed(action, () => ({
      count: 0,
      first: [],
      kinds: new Map(),
      directories: new Map(),
    }))
    if (object !== undefined) tally.kinds.set(object.kind, (tally.kinds.get(object.kind) ?? 0) + 1)
    if (tally.count++ < maxExamples) tally.first.push(label())
    const directoryName = key.toString('latin1', 0, key.lastIndexOf('/') + 1)
    const directory = tally.directories.get(directoryName)
    if (directory !== undefined) directory.count++
    else if (tally.directories.size < maxDirectories)
      tally.directories.set(directoryName, { example: label(), count: 1 })
  }

  lines(): string[] {
    return actions.flatMap((action) => {
      const tally = this.#tallies.get(action)
      if (tally === undefined) return []
      // Many objects of a whole namespace or deletion are listed only by their kinds, without example keys.
      const showsOnlyKinds = tally.count > maxExamples && this.#isWhole && tally.kinds.size > 0
      const remark = action === 'replace' ? ' created again since then, with another UID' : ''
      return [
        `  ${action} ${keysText(tally.count)}${remark}:`,
        ...kindLines(tally),
        ...(showsOnlyKinds ? [] : exampleLines(tally)),
      ]
    })
  }
}

function actionOf({ before, after }: KeyWrite): Action {
  if (before === undefined) return 'bring back'
  if (after === undefined) return 'delete'
  // `gainsMark`: the present object has a `deletionTimestamp`, which the restored one lacks.
  return gainsMark(after, before) ? 'cancel the deletion of' : haveOtherUids(before, after) ? 'replace' : 'reset'
}

function kindLines({ kinds }: Tally): string[] {
  const rows = Map.groupBy(firstOf(kindTexts(kinds), 100), (_, index) => Math.floor(index / 4))
  return [...rows.values()].map((row) => `    ${row.join(', ')}`)
}

function exampleLines({ count, first, directories }: Tally): string[] {
  if (count <= maxExamples) return first.map((label) => `    ${label}`)
  const largest = [...directories.values()].toSorted((a, b) => b.count - a.count).slice(0, maxExamples)
  const rest = largest.reduce((remaining, directory) => remaining - directory.count, count)
  const more = (others: number): string =>
    others === 0 ? '' : `, and ${others.toLocaleString('en-US')} more beside it`
  return [
    ...largest.map((directory) => `    ${directory.example}${more(directory.count - 1)}`),
    ...(rest === 0 ? [] : [`    and ${keysText(rest)} elsewhere`]),
  ]
}
