import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { StateFiles } from '../files.ts'
import type { Manifest } from '../format/stored.ts'
import { entryText, isOrDescendsFrom, shortId, type Lineage } from '../history.ts'
import { hostsHolding, type StateIdsByHost } from './survey.ts'

/**
 * The shared state (the copy of `pki/` and the inventory on the hosts) forks if two machines change it without seeing
 * each other's change. A branch is one of the resulting states.
 */
export interface Branch {
  /** The argument of `--keep`: `local`, or the beginning of an ID. */
  name: string
  /** Undefined for local files that were never shared. */
  state: Manifest | undefined
  files: StateFiles
  hasUnstored: boolean
}

export function forkError(branches: readonly Branch[], holdings: StateIdsByHost): DeployError {
  return refusedError({
    code: 'state-fork',
    message: 'the shared state has forked: it was changed in two places that did not see each other',
    tried: 'compare the states on the hosts with that of this controller',
    answered: forkLines(branches, holdings).join('\n'),
    next: [
      'keep the one that the members run with; the revocations and certificates of the others are added to it',
      ...branches.map(({ name }) => suggest`state resolve --keep ${name}`),
    ],
  })
}

/** Lists the last common state, and the history of each branch since. */
export function forkLines(branches: readonly Branch[], holdings: StateIdsByHost): string[] {
  const isCommon = (id: string): boolean =>
    branches.every(({ state }) => state !== undefined && isOrDescendsFrom(state, id))
  const common = entriesOf(branches[0]?.state).findLast(({ id }) => isCommon(id))
  return [
    common === undefined ? noneInCommon : `in common: ${entryText(common)}`,
    ...branches.flatMap(({ name, state, hasUnstored }) => {
      const branchEntries = entriesOf(state).filter(({ id }) => !isCommon(id))
      const hosts = hostsHolding(holdings, (id) => branchEntries.some((entry) => entry.id === id))
      const holderNames = [...(name === 'local' ? ['this controller'] : []), ...hosts].join(', ')
      const lines = [
        ...(branchEntries.length > mostStatesShown ? [`${branchEntries.length - mostStatesShown} earlier states`] : []),
        ...branchEntries.slice(-mostStatesShown).map((entry) => `${entryText(entry)}, ID ${shortId(entry)}`),
        ...(hasUnstored ? ['changes in pki/ that were never stored'] : []),
      ]
      return [`${name}${holderNames === '' ? '' : `, on ${holderNames}`}:`, ...lines.map((line) => `- ${line}`)]
    }),
  ]
}

const mostStatesShown = 6
const noneInCommon = 'no state in common: they may belong to different clusters with this name'

function entriesOf(state: Lineage | undefined): Lineage['history'] {
  return state === undefined ? [] : [...state.history, state]
}
