import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Files } from '../files.ts'
import type { Manifest } from '../format/stored.ts'
import { entryText, includes, shortId, type Lineage } from '../history.ts'
import { hostsHolding, type Holdings } from './survey.ts'

/** One of the states that were made without knowing each other. */
export interface Branch {
  /** The argument of `--keep`: `local`, or the beginning of an ID. */
  name: string
  /** Undefined for local files that were never shared. */
  state: Manifest | undefined
  files: Files
  hasUnstored: boolean
}

export function forkError(branches: readonly Branch[], held: Holdings): DeployError {
  return refusedError({
    code: 'state-fork',
    message: 'the shared state has forked: it was changed in two places that did not see each other',
    tried: 'compare the states on the hosts with that of this controller',
    answered: forkLines(branches, held).join('\n'),
    next: [
      'keep the one that the members run with; the revocations and certificates of the others are added to it',
      ...branches.map(({ name }) => suggest`state resolve --keep ${name}`),
    ],
  })
}

/** Lists the last common state, and the history of each branch since. */
export function forkLines(branches: readonly Branch[], held: Holdings): string[] {
  const isCommon = (id: string): boolean => branches.every(({ state }) => state !== undefined && includes(state, id))
  const common = entriesOf(branches[0]?.state).findLast(({ id }) => isCommon(id))
  return [
    common === undefined ? noneInCommon : `in common: ${entryText(common)}`,
    ...branches.flatMap(({ name, state, hasUnstored }) => {
      const own = entriesOf(state).filter(({ id }) => !isCommon(id))
      const hosts = hostsHolding(held, (id) => own.some((entry) => entry.id === id))
      const places = [...(name === 'local' ? ['this controller'] : []), ...hosts].join(', ')
      const lines = [
        ...(own.length > shown ? [`${own.length - shown} earlier states`] : []),
        ...own.slice(-shown).map((entry) => `${entryText(entry)}, ID ${shortId(entry)}`),
        ...(hasUnstored ? ['changes in pki/ that were never stored'] : []),
      ]
      return [`${name}${places === '' ? '' : `, on ${places}`}:`, ...lines.map((line) => `- ${line}`)]
    }),
  ]
}

const shown = 6
const noneInCommon = 'no state in common: they may belong to different clusters with this name'

function entriesOf(state: Lineage | undefined): Lineage['history'] {
  return state === undefined ? [] : [...state.history, state]
}
